"""login.py - the user of a run with --secure, and where clients that are made
by hand have to log in as that one."""
USER, PASSWORD = "admin", "of-the-system-tests"

_cluster_at = {}  # port: the folder of its cluster
_closed = set()   # folders of clusters that have the user


def belong(ports, folder):
    _cluster_at.update(dict.fromkeys(ports, folder))


def close(folder):
    """That cluster has the user from now on."""
    _closed.add(folder)


def is_needed(port):
    return _cluster_at.get(port) in _closed
