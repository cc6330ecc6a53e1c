# Add this to compose.yaml for Sentinel clients that run on the host. Sentinels
# then name the published ports, which other containers cannot reach.
services:
  node1:
    environment:
      COATCHECKD_ADVERTISE_REDIS: 127.0.0.1:7412
      COATCHECKD_ADVERTISE_REDIS_SENTINEL: 127.0.0.1:7415
      COATCHECKD_REDIS_REPLICA_PORT: "7416"
    ports: ["127.0.0.1:7416:7416"]
  node2:
    environment:
      COATCHECKD_ADVERTISE_REDIS: 127.0.0.1:7422
      COATCHECKD_ADVERTISE_REDIS_SENTINEL: 127.0.0.1:7425
      COATCHECKD_REDIS_REPLICA_PORT: "7426"
    ports: ["127.0.0.1:7426:7426"]
  node3:
    environment:
      COATCHECKD_ADVERTISE_REDIS: 127.0.0.1:7432
      COATCHECKD_ADVERTISE_REDIS_SENTINEL: 127.0.0.1:7435
      COATCHECKD_REDIS_REPLICA_PORT: "7436"
    ports: ["127.0.0.1:7436:7436"]
