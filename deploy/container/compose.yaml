# Three nodes on one machine, for development:
#
#     docker compose -f deploy/container/compose.yaml up --wait
#
# They have no TLS, and no login unless you set COAT_PASSWORD, so their ports
# are published only on 127.0.0.1. See docs/how-to/containers.md.
name: coatcheck

x-node: &node
  image: coatcheck
  pull_policy: never # node1 builds it
  environment:
    COATCHECKD_DEFAULTS: "0.4"
    COATCHECKD_FOUNDERS: node1:7410,node2:7410,node3:7410
    COATCHECKD_AUTO_REPLACE: "true"
    COATCHECKD_INSECURE: "true"
    COATCHECKD_REQUIREPASS: ${COAT_PASSWORD:-} # of the user default
    COATCHECKD_METRICS_OPEN: "true"
    COATCHECKD_REDIS_MODE: ${COAT_REDIS_MODE:-keep} # or cluster, standalone
    COATCHECKD_REDIS_ORDERED: ${COAT_REDIS_ORDERED:-on}
    COATCHECKD_REDIS_REPLICA_PORT: "7416"
    COATCHECKD_HTTP_API: ${COAT_HTTP:-false}
    COATCHECKD_HTTP_CONSOLE: ${COAT_HTTP:-false}
  read_only: true
  cap_drop: [ALL]
  security_opt: [no-new-privileges]
  mem_limit: ${COAT_MEMORY:-1g} # a node runs at most one thread per GiB
  restart: unless-stopped
  stop_grace_period: 30s

services:
  node1:
    <<: *node
    build:
      context: ../..
      dockerfile: deploy/container/Containerfile
    hostname: node1
    volumes: ["node1:/var/lib/coatcheck"]
    ports:
      - 127.0.0.1:7410:7410 # coatcheck and the C library
      - 127.0.0.1:7412:7412 # Redis clients
      - 127.0.0.1:7413:7413 # probes, metrics; with COAT_HTTP=true, the console
      - 127.0.0.1:7415:7415 # Sentinel clients
  node2:
    <<: *node
    hostname: node2
    volumes: ["node2:/var/lib/coatcheck"]
    ports:
      - 127.0.0.1:7420:7410
      - 127.0.0.1:7422:7412
      - 127.0.0.1:7423:7413
      - 127.0.0.1:7425:7415
  node3:
    <<: *node
    hostname: node3
    volumes: ["node3:/var/lib/coatcheck"]
    ports:
      - 127.0.0.1:7430:7410
      - 127.0.0.1:7432:7412
      - 127.0.0.1:7433:7413
      - 127.0.0.1:7435:7415

volumes:
  node1:
  node2:
  node3:
