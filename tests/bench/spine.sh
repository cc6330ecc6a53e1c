#!/usr/bin/env bash
#
# spine.sh - the figures of the spine, measured on a fresh cluster.
#
# usage: tests/bench/spine.sh [figures|operations|data|failover|members|restart|
#                             jobs|data_types|large|snapshot|scale|moves|
#                             backup|idle|console|secure|transactions|
#                             limits|listing|archive|images|replay|streams|
#                             switchover|idle_archive|hit_ratio|instructions|
#                             bystanders|rest|resume|latency|nodes|versus|
#                             cloud|cuts|soak|order|ycsb|
#                             overload|percentiles|peers|flushes|guards|
#                             all]
#                            [OPTION...]
#
#   figures    throughput, latency, server CPU per operation (default)
#   instructions  per command, against the last release; not part of all
#   operations what operations cost, as ratios to a plain set
#   data       load, scan, watchers, expiry: all, or those that are named
#   failover   how long a group takes no writes when its leader dies or hangs
#   resume     how soon each kind of request resumes after an election
#   members    what clients feel while nodes are replaced, come, go and restart
#   restart    how long a cluster takes to serve again with 1 GiB of log
#   rest       GET over HTTP, as a ratio to GET on the Redis port
#   data_types what hashes, sets, sorted sets and lists cost, in plain sets
#   large      how long small writes wait beside values of 16 MiB
#   snapshot   how fast a replica that was away for long gets its store
#   scale      what an operation costs with 64 groups, as a ratio to three
#   moves      how fast slots go to another group, and what clients feel of it
#   backup     keys a second into a backup and back, and the p99 beside it
#   flushes    CPU and compaction bytes of pipelined jobs; not part of all
#   guards     IDs, tokens and the COAT commands, beside their plain forms
#   console    the CPU that an open console costs
#   idle       what idle nodes cost, and reads in the minutes after a bulk load
#   secure     what TLS, logins and a scrape cost
#   transactions  work across groups, as a ratio to the same within a group
#   bystanders how long other clients wait during one large command
#   limits     one user's p99 while another, limited or not, floods the node
#   listing    how long one level of a million keys takes to list
#   archive    the archive's lag under load, and the time to catch up
#   images     CPU per write with archiving on and off
#   replay     changes per second in a restore from an archive
#   streams    what a change stream costs, and how fast consumers catch up
#   switchover a standby's lag, a switch's write pause, a promotion's duration
#   idle_archive  the storage requests of an idle cluster, per day
#   latency    one client's latency with a 1 ms round trip between the nodes
#   nodes      CPU per request on 3, 12 and 30 nodes at the same load per node
#   versus     beside Valkey or other builds; not part of all
#   jobs       21 everyday jobs beside Valkey or another build; not part of all
#   percentiles  GET and SET at fixed rates, beside Valkey; not part of all
#   peers      the C library beside etcd, Consul and ZooKeeper; not part of all
#   overload   up to ten times the capacity, beside Valkey; not part of all
#   cloud      latency with slow syncs and links, beside Valkey; not part of all
#   hit_ratio  of the eviction policies, beside Valkey; not part of all
#   cuts       void cuts and latency while archiving; not part of all
#   soak       whether costs stay level for an hour; not part of all
#   order      versus: standalone mode, ordered against unordered
#   ycsb       half an hour on data 20 times the memory; not part of all
#
# Builds a release into build-bench and runs the Python script of that name
# next to this one; OPTIONs go there, --help shows them. With --build DIR it
# measures the programs in DIR and builds nothing.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(cd "$here/../.." && pwd)
what=figures
case ${1:-} in
figures | operations | data | failover | members | restart | jobs | \
    bystanders | limits | listing | resume | cloud | cuts | hit_ratio | \
    instructions | soak | overload | percentiles | peers | flushes | \
    archive | images | replay | streams | switchover | idle_archive | \
    console | data_types | transactions | rest | latency | nodes | guards | \
    large | snapshot | scale | moves | backup | idle | secure | versus | all)
    what=$1 && shift
    ;;
ycsb) what=storage/$1 && shift ;;
order)
    what=versus && shift
    set -- --redis-mode standalone unordered --no-peer --no-leases \
        --only get1 set1 get set get16 set16 mixed16 get1x100 set1x100 \
        mixed1x100 --pairs 3 --duration 1 --keys 50000 --rest 3 "$@"
    ;;
-h | --help) sed -n '3,/^[^#]/{/^#/!d;s/^# \{0,1\}//;p}' "$0" && exit 0 ;;
esac
build=$root/build-bench

make_release() {
    command -v python3 &&
        cmake -S "$root" -B "$build" -G Ninja -DCMAKE_BUILD_TYPE=Release \
            -DCOAT_TESTS=ON &&
        ninja -C "$build" coatcheckd coatcheck hammer watchers slow_disk \
            ycsb_client job_load open_load peer_load driven_clock
}

if [[ " $* " =~ \ --build[\ =] ]]; then
    : # they are built
elif mkdir -p "$build" && make_release >"$build/spine.log" 2>&1; then
    tail -n 1 "$build/spine.log"
else
    if "$root/deploy/setup" check libcmocka-dev python3; then
        tail -n 30 "$build/spine.log" >&2
    fi
    echo "spine.sh: the build has failed: $build/spine.log" >&2
    exit 1
fi
list=("$what")
[ "$what" != all ] ||
    list=(figures operations data failover members restart data_types
        large snapshot scale moves backup idle console secure transactions rest
        bystanders limits listing resume latency nodes archive images replay
        streams switchover idle_archive guards)
for one in "${list[@]}"; do
    PYTHONPATH=$here python3 -B "$here/$one.py" --build "$build" "$@"
done
