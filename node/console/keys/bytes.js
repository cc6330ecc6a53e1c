// Converts between bytes and the notations that people read and type.

/**
 * A string with one character from 0 to 255 per byte, as atob() returns it.
 * @typedef {string} Bytes
 */

/** @type {Record<string, string>} */
const ESCAPES = { "\n": "\\n", "\r": "\\r", "\t": "\\t", "\\": "\\\\" };
/** @type {Record<string, string>} */
const CONTROLS = { n: "\n", r: "\r", t: "\t", a: "\x07", b: "\b" };

/** @param {Bytes} byte */
const hexOf = (byte) => byte.charCodeAt(0).toString(16).padStart(2, "0");

/** @param {string} digits */
const byteOf = (digits) => String.fromCharCode(parseInt(digits, 16));

/** @param {Uint8Array} array @returns {Bytes} */
export function fromArray(array) {
  let bytes = "";
  for (let i = 0; i < array.length; i += 8192)
    bytes += String.fromCharCode(...array.subarray(i, i + 8192));
  return bytes;
}

/** @param {Bytes} bytes */
export const toArray = (bytes) =>
  new Uint8Array(bytes.length).map((_, i) => bytes.charCodeAt(i));

/** @param {string} text */
export const fromText = (text) => fromArray(new TextEncoder().encode(text));

/**
 * Decodes UTF-8, or returns null.
 * @param {Bytes} bytes @param {boolean} partial May end within a character.
 */
export function toText(bytes, partial = false) {
  try {
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true })
      .decode(toArray(bytes), { stream: partial });
  } catch {
    return null;
  }
}

/**
 * Reads the field NAME or NAME_base64 of the API's JSON.
 * @param {Record<string, string>} object @param {string} name
 */
export const fromField = (object, name) =>
  name in object ? fromText(object[name]) : atob(object[`${name}_base64`]);

/**
 * Returns true if fromField() can read the field.
 * @param {object} object @param {string} name
 */
export const hasField = (object, name) =>
  name in object || `${name}_base64` in object;

/**
 * Escapes bytes into one printable line, which fromEscaped() reverses. Input
 * beyond `limit` bytes is replaced by an ellipsis.
 * @param {Bytes} bytes
 */
export function toEscaped(bytes, limit = Infinity) {
  const special = /[\xc2-\xf4][\x80-\xbf]{1,3}|[^ -~]|\\|^ | $/g;
  return bytes.slice(0, limit).replace(special, (found) => {
    if (found in ESCAPES) return ESCAPES[found];
    const text = found.length > 1 && toText(found);
    if (text && !/[\p{C}\p{Z}\p{DI}]/u.test(text)) return text;
    return found.replace(/./gs, (byte) => `\\x${hexOf(byte)}`);
  }) + (bytes.length > limit ? "…" : "");
}

/** @param {Bytes} bytes @param {(byte: Bytes) => Bytes} unknown */
const resolveEscapes = (bytes, unknown) =>
  bytes.replace(/\\(?:x([\da-fA-F]{2})|(.?))/gs, (_, digits, byte) =>
    digits ? byteOf(digits) : CONTROLS[byte] ?? unknown(byte));

/** @param {string} text */
export const fromEscaped = (text) =>
  resolveEscapes(fromText(text), (byte) => {
    if (byte === "\\" || byte === '"') return byte;
    throw new Error("Unknown escape. Use \\n, \\r, \\t, \\xFF, " +
      "or \\\\ for a backslash.");
  });

/**
 * Like fromEscaped(), but text with an invalid escape yields "".
 * @param {string | null} text
 */
export function bytesOrEmpty(text) {
  try {
    return fromEscaped(text ?? "");
  } catch {
    return "";
  }
}

/** @param {Bytes} bytes */
export const toHex = (bytes) => Array.from(bytes, hexOf).join(" ");

/** @param {string} text */
export function fromHex(text) {
  const groups = text.split(/\s+/);
  if (groups.some((group) => group.length % 2 || /[^\da-f]/i.test(group)))
    throw new Error("Hex needs two digits for each byte, such as 00 ff.");
  return groups.join("").replace(/../g, byteOf);
}

/** @param {Bytes} bytes */
export const percentEncode = (bytes) =>
  bytes.replace(/[^\w.:-]/g, (byte) => `%${hexOf(byte)}`);

/** Splits a line into arguments as redis-cli does. @param {string} line */
export function splitCommand(line) {
  const argument =
    /([^ \t"']*)(?:"((?:\\.|[^"\\])*)"|'((?:\\'|(?!\\')[^'])*)')?([ \t]+|$)/sy;
  const bytes = fromText(line.trimStart());
  const words = [];
  while (argument.lastIndex < bytes.length) {
    const match = argument.exec(bytes);
    if (!match)
      throw new Error("A quote is not closed, or no space follows it.");
    const [, bare, double = "", single = ""] = match;
    words.push(bare + resolveEscapes(double, (byte) => byte) +
      single.replaceAll("\\'", "'"));
  }
  return words;
}
