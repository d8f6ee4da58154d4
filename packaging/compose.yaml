# Three nodes with Kafka and streams on one machine, for development. Build the image `loglog` as
# packaging/Containerfile says, and run:
#
#   podman compose -f packaging/compose.yaml up -d
#
# Kafka's clients connect to 127.0.0.1:9092 from the host, and to node-1:19092 from containers.
# There is no TLS, and whoever reaches a port may do everything. So ports are published at 127.0.0.1
# alone. For a shared network see docs/operations/cluster.md.
name: loglog

x-settings: &settings
  LOGLOGD_ACCESS__OPEN: 'true'
  # Web pages under other names are refused. Addresses and localhost always pass.
  LOGLOGD_ACCESS__ALLOW_HOSTS: 'node-1 node-2 node-3'
  LOGLOGD_CLUSTER__ID: 'c0117a19e2500001'
  LOGLOGD_CLUSTER__NODES: '[
    { id = 1, peer = "node-1:19195", client = "node-1:19194" },
    { id = 2, peer = "node-2:19195", client = "node-2:19194" },
    { id = 3, peer = "node-3:19195", client = "node-3:19194" }]'
  # For containers, which are told the hosts in cluster.nodes.
  LOGLOGD_KAFKA__LISTEN: '0.0.0.0:19092'
  LOGLOGD_STREAMS__LISTEN: '0.0.0.0:4437'

x-node: &node
  image: loglog
  restart: unless-stopped
  # The gateways drain before the node stops.
  stop_grace_period: 30s

services:
  node-1:
    <<: *node
    environment:
      <<: *settings
      LOGLOGD_NODE__ID: '1'
      LOGLOGD_KAFKA__MORE_LISTENERS: '[{ listen = "0.0.0.0:9092", advertise = "127.0.0.1:9092" }]'
    ports: ['127.0.0.1:9092:9092', '127.0.0.1:4437:4437', '127.0.0.1:19196:19196']
    volumes: ['node-1:/var/lib/loglog']
  node-2:
    <<: *node
    environment:
      <<: *settings
      LOGLOGD_NODE__ID: '2'
      LOGLOGD_KAFKA__MORE_LISTENERS: '[{ listen = "0.0.0.0:9092", advertise = "127.0.0.1:9093" }]'
    ports: ['127.0.0.1:9093:9092', '127.0.0.1:4438:4437', '127.0.0.1:19296:19196']
    volumes: ['node-2:/var/lib/loglog']
  node-3:
    <<: *node
    environment:
      <<: *settings
      LOGLOGD_NODE__ID: '3'
      LOGLOGD_KAFKA__MORE_LISTENERS: '[{ listen = "0.0.0.0:9092", advertise = "127.0.0.1:9094" }]'
    ports: ['127.0.0.1:9094:9092', '127.0.0.1:4439:4437', '127.0.0.1:19396:19196']
    volumes: ['node-3:/var/lib/loglog']

volumes:
  node-1:
  node-2:
  node-3:
