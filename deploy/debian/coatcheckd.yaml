# Settings of the service coatcheckd; coatcheckd(8) has all of them. Check them
# with `coatcheckd --config /etc/coatcheck/coatcheckd.yaml --check-config`. They
# hold from the next start on.

data: /var/lib/coatcheck

# Without addresses a node serves only this machine, at 127.0.0.1:7410. For a
# cluster of several see /usr/share/doc/coatcheck-server/how-to/install.md.

# For Redis clients, and for Redis Cluster clients, which discover the second:
#redis-listen: 127.0.0.1:7412
#redis-cluster-listen: 127.0.0.1:7414

# For programs written for a single Redis server: redis-listen then looks like
# one. Set it on every node.
#redis-mode: standalone

# For Redis Sentinel clients, and the master names that they use:
#redis-sentinel-listen: 127.0.0.1:7415
#redis-sentinel-names: mymaster

# For Sentinel and cluster clients that read from replicas: this port, and the
# next one.
#redis-replica-port: 7416
