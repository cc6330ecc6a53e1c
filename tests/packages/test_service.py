"""test_service.py - three machines with systemd, from installation to purge."""
import contextlib
import fcntl
import glob
import json
import os
import re
import signal
import textwrap

from cluster import expect, wait_until
from machine import Booted, run

SETTINGS = "/etc/coatcheck/coatcheckd.yaml"
CERTS = "/srv/packages/certs"
UPGRADE = ("apt-get install -qy -o Dpkg::Options::=--force-confold "
           "/srv/next.deb")


def follow(w, machine, where, guide="install"):
    """Run the block of the guide that begins with `where`."""
    with open(f"{w.root}/docs/how-to/{guide}.md") as f:
        block = re.search(rf"^    # {where}\n(    .*\n)+", f.read(), re.M)[0]
    return machine.sh("cd /srv/packages\n" + textwrap.dedent(block).replace(
        "me=node1.example", f"me={machine.name}"))


def cli(w, words):
    return w.nodes[0].sh(
        f"cd {CERTS}; coatcheck --timeout 60000 -e node1.example:7410 "
        f"--ca ca.crt --cert user-admin.crt --key user-admin.key {words}")


def wait_healthy(w):
    wait_until(lambda: json.loads(cli(w, "-o json status 2>/dev/null || :")
                                  or "{}").get("healthy"), 60, "all are well")
    expect(cli(w, "get city").strip() == "Wien", "the key is lost")


def version(machine):
    return machine.sh("dpkg-query -Wf '${Status} ${Version}' coatcheck-server")


def make_next_version(w):
    """Repacks the server with a higher version and a changed settings file."""
    tree = f"{w.scratch}/next"
    run("dpkg-deb", "-R", *glob.glob(f"{w.packages}/coatcheck-server_*"), tree)
    run("sed", "-i", "s/^Version: .*/&+next/", f"{tree}/DEBIAN/control")
    with open(tree + SETTINGS, "a") as f:
        f.write("# new\n")
    run("dpkg-deb", "-Znone", "-b", tree, f"{w.model.root}/srv/next.deb")


def the_unit_is_sound_and_closed_in(w):
    """Breaks if the unit has an unknown setting, or its sandbox is
    weakened."""
    m = w.model
    m.sh("dpkg-deb -x /srv/packages/coatcheck-server_*.deb /srv/server")
    unit = m.sh("find /srv/server -name coatcheckd.service").strip()
    said = m.sh("ln -s /srv/server/usr/sbin/coatcheckd /usr/sbin;"
                f"systemd-analyze verify --man=no {unit};"
                "rm /usr/sbin/coatcheckd")
    expect(not said, said)
    m.sh(f"systemd-analyze security --offline=true --threshold=20 {unit}")


def installing_starts_nothing(w):
    """Breaks if a node starts before it is configured, or other users can read
    its settings."""
    make_next_version(w)
    for number in (1, 2, 3):
        w.nodes.append(Booted(w.model, number))
    for m in w.nodes:
        m.wait_booted()
        m.plug_into(w.nodes[0])
    for m in w.nodes:
        out = follow(w, m, "on each machine, in a folder with the packages")
        expect("systemctl enable --now" in out and "log in" not in out, out)
        state = m.unit("ActiveState"), m.unit("UnitFileState")
        expect(state == ("inactive", "disabled"), f"{state}")
        modes = m.sh(f"stat -c %U:%G:%a {SETTINGS} /var/lib/coatcheck").split()
        expect(modes == ["root:coatcheck:640", "coatcheck:coatcheck:700"],
               f"{modes}")
        # From now on, a forbidden system call kills the daemon.
        m.drop_in("strict", "[Service]\nSystemCallErrorNumber=kill\n")


def three_nodes_run_as_the_manual_says(w):
    """Breaks if docs/how-to/install.md is wrong, or the unit is too strict."""
    own = w.nodes[0]
    follow(w, own, "on your own machine, first")
    for m in w.nodes[1:]:
        for name in ("ca.crt", f"node-{m.name}.crt", f"node-{m.name}.key"):
            m.write(f"{CERTS}/{name}", own.read(f"{CERTS}/{name}"))
    for m in w.nodes:
        follow(w, m, "on each machine, with its own name")
    follow(w, own, "on your own machine, then")
    own.sh(f"cmp /usr/share/coatcheck/production.yaml {SETTINGS}")
    wait_healthy(w)
    said = own.sh(f"coatcheck -e node2.example --ca {CERTS}/ca.crt get city",
                  fails=True)
    expect("not logged in" in said, said)
    w.nodes[1].sh("coatcheck -e unix:/run/coatcheck/admin.sock health")
    w.pids = [m.unit("MainPID") for m in w.nodes]
    cli(w, "set large - </usr/bin/perl")
    cli(w, "bench --op set --clients 8 --duration 1")
    cli(w, "backup /srv/backup")
    cli(w, "group add 1 --wait")  # exercises snapshots and slot moves
    for m, pid in zip(w.nodes, w.pids):
        status = m.sh(f"cat /proc/{pid}/status; stat -c %U /proc/{pid}")
        for part in (r"Seccomp:\s+2", r"CapBnd:\s+0+\n", r"\ncoatcheck\n$"):
            expect(re.search(part, status), f"no {part}: {status}")


def the_timer_keeps_a_series_of_backups(w):
    """Breaks if the timer is enabled by default, if its unit cannot reach a
    secure cluster, or if the manual's drop-in does not work."""
    m = w.nodes[1]  # this machine is purged later
    m.sh("systemctl is-enabled coatcheck-backup.timer", fails=True)
    m.sh("systemctl enable --now coatcheck-backup.timer;"
         "systemctl list-timers | grep coatcheck-backup.service;"
         "systemctl start coatcheck-backup;"
         "coatcheck backup verify /var/lib/coatcheck-backups/2*")
    with open(f"{w.root}/docs/how-to/backup.md") as f:
        block = re.search(r"^    \[Service\]\n(    .*\n)+", f.read(), re.M)[0]
    m.write("/etc/systemd/system/coatcheck-backup.service.d/override.conf",
            textwrap.dedent(block))
    m.sh("install -d -o coatcheck /mnt/backups; systemctl daemon-reload;"
         "for i in 1 2 3; do systemctl start coatcheck-backup; done")
    kept = m.sh("ls /mnt/backups/*/manifest").split()
    expect(len(kept) == 2, f"kept: {kept}")


def the_archive_unit_writes_a_base(w):
    """Breaks if the agent is enabled by default, or if its unit cannot reach a
    secure cluster or write its directory."""
    m = w.nodes[1]
    cli = "coatcheck -e unix:/run/coatcheck/admin.sock"
    m.sh("systemctl is-enabled coatcheck-archive", fails=True)
    m.sh(f"{cli} archive start; systemctl enable --now coatcheck-archive;"
         "timeout 240 sh -c "
         "'until ls /var/lib/coatcheck-archive/*/*.ok; do sleep 1; done';"
         f"systemctl stop coatcheck-archive; {cli} archive stop --force")


def still_the_same_processes(w):
    pids = [m.unit("MainPID") for m in w.nodes]
    expect(pids == w.pids, f"{w.pids} have become {pids}")


def a_reload_ends_no_node(w):
    """Breaks if SIGHUP kills the daemon, or the reload never completes."""
    m = w.nodes[0]
    m.sh("systemctl reload coatcheckd")
    wait_healthy(w)
    wait_until(lambda: m.unit("ActiveState") == "active", 30, "reloaded")
    still_the_same_processes(w)


def an_upgrade_on_a_full_disk_changes_nothing(w):
    """Breaks if dpkg's rollback fails or stops the node."""
    m, folder = w.nodes[0], "/usr/share/doc/coatcheck-server"
    before = version(m)
    m.sh(f"mount -t tmpfs -o size=4k full {folder}")
    out = m.sh(UPGRADE, fails=True)
    m.sh(f"umount {folder}")
    expect("No space left on device" in out, out)
    expect(version(m) == before, version(m))
    still_the_same_processes(w)


def an_upgrade_restarts_nothing_and_keeps_the_settings(w):
    """Breaks if unattended upgrades would cause an outage."""
    for m in w.nodes[:2]:
        settings = m.read(SETTINGS)
        out = m.sh(UPGRADE)
        expect("the node was not restarted" in out, out)
        expect(version(m).endswith("+next"), version(m))
        expect(m.read(SETTINGS) == settings, "the settings have changed")
        expect(m.has(f"{SETTINGS}.dpkg-dist"), "the new ones are not offered")
    still_the_same_processes(w)
    # Evaluate the override file as needrestart does.
    w.nodes[0].sh("""perl -e 'do "/etc/needrestart/conf.d/coatcheck.conf";
        $o = $nrconf{override_rc};
        exit !grep { "coatcheckd.service" =~ $_ && !$o->{$_} } keys %$o'""")
    for m in w.nodes[:2]:
        m.sh("systemctl restart coatcheckd")
        wait_healthy(w)


@contextlib.contextmanager
def log_held(machine):
    """Takes leases on the log files, so that each open() blocks up to 45 s."""
    signal.signal(signal.SIGIO, signal.SIG_IGN)
    with contextlib.ExitStack() as files:
        for path in glob.glob(f"{machine.root}/var/lib/coatcheck/wal/*"):
            fcntl.fcntl(files.enter_context(open(path)), fcntl.F_SETLEASE,
                        fcntl.F_WRLCK)
        yield


def a_long_replay_outlasts_its_timeout_and_an_upgrade(w):
    """Breaks if the start timeout or an upgrade restarts the log replay, or if
    the upgrade waits for the replay."""
    m, usual = w.nodes[2], "/etc/systemd/system.conf.d/short.conf"
    m.sh("systemctl stop coatcheckd")
    m.drop_in("short", "[Service]\nTimeoutStartSec=9\n")
    with log_held(m):
        m.sh("systemctl start --no-block coatcheckd")
        wait_until(lambda: "reading" in m.unit("StatusText"), 30, "it reads")
        pid = m.unit("MainPID")
        wait_until(lambda: re.search(r"for \d\d+ s", m.unit("StatusText")), 30,
                   "it says that it has read for 10 s")
        expect(m.unit("ActiveState") == "activating", "it got no more time")
        # Now test the unmodified unit, after the default timeout has passed.
        m.sh("rm /etc/systemd/system/coatcheckd.service.d/short.conf")
        m.write(usual, "[Manager]\nDefaultTimeoutStartSec=9\n")
        expect("the node was not restarted" in m.sh(UPGRADE), "not said")
        expect(m.unit("ActiveState") == "activating", "the upgrade ended it")
    os.remove(m.root + usual)
    wait_healthy(w)
    expect(m.unit("MainPID") == pid, "it was started again")


def data_elsewhere_works_with_the_drop_in_that_is_printed(w):
    """Breaks if the daemon reports only "read-only", prints a wrong drop-in,
    or enters a restart loop."""
    m, place = w.nodes[2], "/var/tmp/100% coats"
    m.sh("systemctl stop coatcheckd;"
         f"sed -i 's|^data: .*|data: {place}|' {SETTINGS}")
    m.sh("systemctl start coatcheckd", fails=True)
    expect(m.unit("ActiveState") == "failed", m.unit("ActiveState"))
    printed = wait_until(lambda: re.search(
        r"^(\[Unit\]\n(.*\n){3})coatcheckd: .* is read-only",
        m.sh("journalctl -o cat -t coatcheckd"), re.M), 30, "the drop-in")
    m.sh(f"mv /var/lib/coatcheck '{place}'")
    m.drop_in("data", printed[1])
    m.sh("systemctl start coatcheckd")
    wait_healthy(w)


def a_node_that_crashes_is_started_again(w):
    """Breaks if a crashed node stays down until an operator starts it."""
    m = w.nodes[2]
    m.drop_in("soon", "[Service]\nRestartSec=100ms\n")
    m.sh(f"kill -KILL {m.unit('MainPID')}")
    wait_until(lambda: m.unit("NRestarts") == "1", 30, "it is started again")
    wait_healthy(w)


def a_purged_node_comes_back_with_its_data(w):
    """Breaks if remove leaves the daemon running or deletes its settings, or
    if purge deletes its data or leaves the service enabled."""
    m = w.nodes[1]
    pid = m.unit("MainPID")
    m.sh(f"apt-get remove -qy coatcheck-server; [ ! -e /proc/{pid} ]")
    expect(m.has(SETTINGS), "remove took the settings")
    expect("is kept" in m.sh("apt-get purge -qy coatcheck-server"), "not said")
    m.sh("cd /etc/coatcheck; rm ca.crt node.crt node.key; rmdir $PWD")
    left = m.sh("find /etc -iname '*coatcheck*' ! -name '*.service.d'")
    expect(not left, f"left: {left}")
    follow(w, m, "on each machine, in a folder with the packages")
    follow(w, m, "on each machine, with its own name")
    wait_healthy(w)
    for m in w.nodes:
        expect("status=31/SYS" not in m.journal(), "a forbidden system call")


def the_tarball_takes_the_place_of_a_nodes_packages(w):
    """Breaks if docs/how-to/tarball.md is wrong, or the launcher cannot run
    within the unit's restrictions."""
    m = w.nodes[1]
    run("env", f"COAT_BUILD_DIR={os.path.dirname(w.packages)}",
        f"{w.root}/deploy/package", "--no-build", "--output",
        f"{m.root}/srv/packages")
    m.sh("apt-get purge -qy coatcheck-server coatcheck-client")
    follow(w, m, "on each machine, in a folder with the tarball", "tarball")
    follow(w, m, "on each machine, with its own name")
    wait_healthy(w)
    m.sh("systemctl start coatcheck-backup")
