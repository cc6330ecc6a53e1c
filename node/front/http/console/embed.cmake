# embed.cmake - writes OUT, a C file with the table of files.h.
# NAMES are files below ROOT; CHART is Chart.js.
set(type.html "text/html; charset=utf-8")
set(type.css "text/css; charset=utf-8")
set(type.js "text/javascript; charset=utf-8")
set(type.svg "image/svg+xml")
set(type.png "image/png")

function(embed name path)
  get_filename_component(extension "${name}" LAST_EXT)
  file(SIZE "${path}" size)
  file(SHA1 "${path}" digest)
  file(APPEND "${OUT}.new"
    "{\"${name}\", \"${type${extension}}\", \"\\\"${digest}\\\"\",\n"
    " {(const uint8_t[]){\n#embed \"${path}\" suffix(,)\n0}, ${size}}},\n")
endfunction()

file(WRITE "${OUT}.new" "#include \"node/front/http/console/files.h\"\n"
  "const struct console_file console_files[] = {\n")
foreach(name IN LISTS NAMES)
  embed("${name}" "${ROOT}/${name}")
endforeach()
embed(chart.js "${CHART}")
file(APPEND "${OUT}.new" "{0}};\n")
file(RENAME "${OUT}.new" "${OUT}")
