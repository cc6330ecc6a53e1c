# Add this to compose.yaml for Sentinel clients that run on the host. Sentinels
# then name the published ports, which other containers cannot reach.
services:
  node1:
    environment:
      COATCHECKD_ADVERTISE_REDIS: 127.0.0.1:7412
      COATCHECKD_ADVERTISE_REDIS_SENTINEL: 127.0.0.1:7415
  node2:
    environment:
      COATCHECKD_ADVERTISE_REDIS: 127.0.0.1:7422
      COATCHECKD_ADVERTISE_REDIS_SENTINEL: 127.0.0.1:7425
  node3:
    environment:
      COATCHECKD_ADVERTISE_REDIS: 127.0.0.1:7432
      COATCHECKD_ADVERTISE_REDIS_SENTINEL: 127.0.0.1:7435
