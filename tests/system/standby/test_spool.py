"""The folder in which a standby's agent keeps the run in progress."""
import os
import pathlib
import re
import shutil
import subprocess
import tempfile

from cluster import expect
from harness import skip, test
from paths import ROOT
from standby.regions import regions, start_agent, wait_caught_up


@test(full=True)
def the_spool_is_synced_a_few_times_per_run():
    """Breaks if a power cut can lose a run, or each file costs a sync."""
    if not shutil.which("strace"):
        skip("needs strace")
    with regions(every="50ms") as (east, west):
        west.agent.stop()
        count = len(east.agent.files("*/log/*/*")) + 30

        def has_backlog():
            east.set("key", b"1")
            return len(east.agent.files("*/log/*/*")) > count

        east.agent.wait(has_backlog, "a backlog")
        trace = pathlib.Path(west.folder, "trace")
        west.agent.command[:0] = ["strace", "-Dyo", trace, "-e",
                                  "ftruncate,fsync,syncfs,/rmdir|unlinkat"]
        west.agent.start()
        wait_caught_up(east, west)
        runs = re.split(r'-spool-[-\w]+".*', trace.read_text())[:-1]
        runs = [run for run in runs if "ftruncate" in run]
        expect(runs, trace.read_text())
        for run in runs:
            written = re.findall(r"ftruncate\(\d+<(.*-spool-.*)>", run)
            synced = re.findall(r"fsync\(\d+<(.*)>", run)
            folder = os.path.dirname(written[0])
            expect(len(synced) <= 6 and run.count("syncfs") <= 1, run)
            expect("syncfs" in run or set(synced) >= {
                *written, folder, os.path.dirname(folder)}, run)


@test(full=True)
def the_agent_warns_of_a_spool_in_memory():
    with regions() as (east, west), \
            tempfile.TemporaryDirectory(dir="/dev/shm") as memory:
        west.agent.stop()
        with start_agent(west, path=east.agent.path, name="other",
                         environment={"TMPDIR": memory}) as west.agent:
            west.agent.wait_said("spool_in_memory")
            wait_caught_up(east, west)


@test(ci=True)
def the_unit_takes_over_the_spool_of_the_last_release():
    unit = pathlib.Path(ROOT, "deploy/debian/coatcheck-archive.service")
    command = re.search("ExecStartPre=-(.*)",
                        unit.read_text().replace("\\\n", " "))[1]
    with tempfile.TemporaryDirectory() as top:
        old, new = (pathlib.Path(top, name, "coatcheck-spool-1-ab")
                    for name in ("coatcheck-archive", "new"))
        command = command.replace("/var/cache", top).replace("$$", "$")
        for folder, text in (old, "whole"), (new, "wh"):  # an interrupted copy
            folder.mkdir(0o700, parents=True)
            (folder / "file").write_text(text)
        for _ in range(2):
            subprocess.run(command, shell=True, check=True,
                           env=os.environ | {"TMPDIR": str(new.parent)})
        expect((new / "file").read_text() == "whole" and not old.exists(),
               "the spool was not moved")
