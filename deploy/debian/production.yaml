# A production node; see coatcheckd(8). Only advertise-host must be edited.
advertise-host: node1.example
defaults: 0.4
listen: "[::]:7410" # IPv6 and IPv4
data: /var/lib/coatcheck
admin-socket: /run/coatcheck/admin.sock
tls-ca: /etc/coatcheck/ca.crt
tls-cert: /etc/coatcheck/node.crt
tls-key: /etc/coatcheck/node.key
http-api: true
http-console: true
# The rack or data center, and the cache size on a dedicated machine:
#zone: rack1
#memory-mib: 16384
