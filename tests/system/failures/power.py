"""power.py - disks that lose what was not synced when their power is cut.

programs/power_loss.c records the overwrites and syncs of a real process. After
a cut, its folder is rebuilt as a disk could have left it: unsynced bytes are
dropped or torn by sector, and each folder has either its current entries or
those of its last sync. A truncation is never undone."""
import collections
import ctypes
import mmap
import os
import shutil
import struct
import subprocess
from pathlib import Path

from cluster import Skipped, program

LIBRARY = "libpower_loss.so"
RECORD = struct.Struct("5Q")
OVERWRITE, FILE_SYNC, FOLDER_SYNC = range(3)


class Switch(ctypes.Structure):
    """The struct power of the library. While it is off, each thread stops at
    its next write or sync. While it is lying, syncs make nothing durable."""
    _fields_ = [("off", ctypes.c_int), ("lying", ctypes.c_int),
                ("countdown", ctypes.c_int), ("pattern", ctypes.c_char * 256),
                ("last_event", ctypes.c_char * 256)]

    @classmethod
    def create(cls, path):
        with open(path, "w+b") as f:
            f.truncate(ctypes.sizeof(cls))
            switch = cls.from_buffer(mmap.mmap(f.fileno(), 0))
        switch.path = path
        return switch

    def arm(self, pattern, count):
        """Turns off at the count-th event that matches the glob. Events are
        "write PATH" and "sync PATH" before the call, and "synced PATH"."""
        self.pattern = pattern.encode()
        self.countdown = count


class Disk:
    """A new folder, `path`, for processes that run with `environment`."""

    def __init__(self, folder, switch):
        self.path = Path(folder, "disk").resolve()
        self.journal = self.path.with_name("journal")
        self.environment = {
            "LD_PRELOAD": program(LIBRARY), "POWER_SWITCH": switch.path,
            "POWER_DISK": str(self.path), "POWER_JOURNAL": str(self.journal),
            "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") +
            ":verify_asan_link_order=0"}
        self.path.mkdir()
        if not int(subprocess.check_output(["stat", "-c", "%W", self.path])):
            raise Skipped("the file system has no times of birth")
        self._start_journal()

    def _list(self):
        """Returns the root's ID, and {folder's ID: {name: ID}}. Afterwards the
        journal has a link to each file."""
        keep = ctypes.CDLL(program(LIBRARY)).power_loss_keep
        keep.restype = ctypes.c_uint64
        links = os.open(self.journal, os.O_RDONLY)
        ids = {path: keep(links, bytes(path))
               for path in (self.path, *self.path.rglob("*"))}
        os.close(links)
        return ids[self.path], {
            ids[path]: {entry.name: ids[entry] for entry in path.iterdir()}
            for path in ids if path.is_dir()}

    def _start_journal(self):
        """All that is on the disk now counts as synced."""
        self.journal.mkdir()
        _, self.synced_entries = self._list()
        self.synced_sizes = collections.Counter(
            {int(f.name): f.stat().st_size for f in self.journal.iterdir()})
        (self.journal / "records").touch()

    def _read_journal(self):
        """Applies the syncs, and returns each file's unsynced overwrites as
        (position in the journal, offset, old bytes)."""
        unsynced = collections.defaultdict(list)
        with open(self.journal / "records", "rb") as f:
            while len(head := f.read(RECORD.size)) == RECORD.size:
                kind, file, at, size, data_size = RECORD.unpack(head)
                if len(data := f.read(data_size)) < data_size:
                    break  # the process was killed in this record
                if kind == OVERWRITE:
                    unsynced[file].append((f.tell(), at, data or bytes(size)))
                elif kind == FILE_SYNC:
                    unsynced[file] = [w for w in unsynced[file] if w[0] > at]
                    self.synced_sizes[file] = size
                else:
                    pairs = (e.split(" ", 1) for e in data.decode().split("/")
                             if e)
                    self.synced_entries[file] = {n: int(i) for i, n in pairs}
        return unsynced

    def lose_unsynced(self, rng, share):
        """Undoes each unsynced change with the probability `share`. No process
        may be using the disk."""
        root, current = self._list()
        unsynced, placed = self._read_journal(), set()

        def place(entry, path):
            link = self.journal / str(entry)
            if link.exists():
                if entry not in placed:
                    tear(link, self.synced_sizes[entry], unsynced[entry], rng,
                         share)
                placed.add(entry)
                os.link(link, path)
                return
            path.mkdir(0o700)
            stale = entry not in current or rng.random() < share
            entries = self.synced_entries if stale else current
            for name, child in entries.get(entry, {}).items():
                place(child, path / name)

        shutil.rmtree(self.path)
        place(root, self.path)
        shutil.rmtree(self.journal)
        self._start_journal()


def tear(path, synced_size, overwrites, rng, share):
    """Lost sectors get their old bytes back, or zeros if they were appended."""
    sector = rng.choice((512, 4096))
    undo = [(at, old) for _, at, old in reversed(overwrites)]
    with open(path, "r+b") as f:
        size = f.seek(0, os.SEEK_END)
        if size > synced_size:
            size = f.truncate(
                synced_size if rng.random() < share else
                rng.choice((size, rng.randint(synced_size, size))))
            undo.append((synced_size, bytes(size - synced_size)))
        for at, old in undo:
            end = min(at + len(old), size)
            for start in range(at - at % sector, end, sector):
                if at < end and rng.random() < share:
                    first = f.seek(max(start, at))
                    f.write(old[first - at:min(start + sector, end) - at])
