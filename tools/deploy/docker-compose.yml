# Five nodes, with ringraft and Redis at ports 7101 to 7105, and HTTP and gRPC at 8081 to 8085.
# Prometheus at 9090, Grafana at 3000 (admin / admin), for this machine alone:
#   cd tools/deploy
#   docker compose up --build
#   RINGRAFT_TRACING_ENABLED=on docker compose --profile tracing up --build      with Jaeger at 16686 besides
#
# `--init` is given whenever a volume has no node yet. If a volume is lost, the other nodes refuse the empty node that takes
# its place, and it ends with exit code 66: see "Replace a node" in tools/docs/operate.md.
#
# io_uring: Docker's default seccomp profile refuses its system calls, hence seccomp.json. Without it the nodes run on epoll.
# Its buffers count as locked memory, and since Linux 6.14 its rings too, for all containers of a user together: hence `memlock`.

x-node: &node
  image: ringraft
  pull_policy: never
  restart: unless-stopped
  security_opt:
    - seccomp=./seccomp.json
    - no-new-privileges
  cap_drop: [ALL]
  depends_on:
    owner: { condition: service_completed_successfully }
  stop_grace_period: 60s
  ulimits:
    memlock: 8388608 # enough for 20 shards; not every Docker may grant more
  entrypoint: ["/bin/sh", "-c"]
  command:
    - exec ringraft node $$([ -e /data/identity.json ] || echo --init)

x-environment: &environment
  RINGRAFT_CLUSTER_ID: 000102030405060708090a0b0c0d0e0f
  # Clients are sent to these addresses. The host reaches those of containers, but cannot resolve their names.
  RINGRAFT_PEERS: >-
    1=${NODES_NET:-10.71.0}.11:7100,
    2=${NODES_NET:-10.71.0}.12:7100,
    3=${NODES_NET:-10.71.0}.13:7100,
    4=${NODES_NET:-10.71.0}.14:7100,
    5=${NODES_NET:-10.71.0}.15:7100
  RINGRAFT_GROUPS: "1" # on one machine, more leaders would only compete
  RINGRAFT_DATA_DIR: /data
  RINGRAFT_LISTEN: 0.0.0.0:7100
  RINGRAFT_HTTP_ADDRESS: 0.0.0.0:8080
  RINGRAFT_HTTP_PROXY: "on" # every node takes writes, without a redirect
  RINGRAFT_OPEN_NETWORK: "on" # only these containers are in the network; to others the ports are open at loopback alone
  RINGRAFT_TRACING_ENABLED: "${RINGRAFT_TRACING_ENABLED:-off}"
  RINGRAFT_TRACING_ENDPOINT: jaeger:4317

services:
  # Gives the volumes to the user of the nodes, and ends. An image that ran as root may have written them.
  owner:
    image: ringraft
    pull_policy: never
    # For all services: several that build one tag collide.
    build: { context: ../.., dockerfile: tools/deploy/Dockerfile }
    user: "0"
    network_mode: none
    security_opt: [no-new-privileges]
    cap_drop: [ALL]
    cap_add: [CHOWN, DAC_READ_SEARCH]
    healthcheck: { disable: true }
    entrypoint: ["find", "/volumes", "-ignore_readdir_race", "-uid", "0"]
    command: ["-execdir", "chown", "--no-dereference", "7100:7100", "{}", "+"]
    volumes: ["node1:/volumes/1", "node2:/volumes/2", "node3:/volumes/3", "node4:/volumes/4", "node5:/volumes/5"]
  node1:
    <<: *node
    environment: { <<: *environment, RINGRAFT_ID: "1" }
    networks: { default: { ipv4_address: "${NODES_NET:-10.71.0}.11" } }
    ports: ["127.0.0.1:7101:7100", "127.0.0.1:8081:8080"]
    volumes: ["node1:/data"]
  node2:
    <<: *node
    environment: { <<: *environment, RINGRAFT_ID: "2" }
    networks: { default: { ipv4_address: "${NODES_NET:-10.71.0}.12" } }
    ports: ["127.0.0.1:7102:7100", "127.0.0.1:8082:8080"]
    volumes: ["node2:/data"]
  node3:
    <<: *node
    environment: { <<: *environment, RINGRAFT_ID: "3" }
    networks: { default: { ipv4_address: "${NODES_NET:-10.71.0}.13" } }
    ports: ["127.0.0.1:7103:7100", "127.0.0.1:8083:8080"]
    volumes: ["node3:/data"]
  node4:
    <<: *node
    environment: { <<: *environment, RINGRAFT_ID: "4" }
    networks: { default: { ipv4_address: "${NODES_NET:-10.71.0}.14" } }
    ports: ["127.0.0.1:7104:7100", "127.0.0.1:8084:8080"]
    volumes: ["node4:/data"]
  node5:
    <<: *node
    environment: { <<: *environment, RINGRAFT_ID: "5" }
    networks: { default: { ipv4_address: "${NODES_NET:-10.71.0}.15" } }
    ports: ["127.0.0.1:7105:7100", "127.0.0.1:8085:8080"]
    volumes: ["node5:/data"]

  prometheus:
    image: prom/prometheus:v3.5.0
    command: ["--config.file=/etc/prometheus/prometheus.yml", "--storage.tsdb.path=/prometheus"]
    ports: ["127.0.0.1:9090:9090"]
    volumes:
      - ./prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ./alerts.yml:/etc/prometheus/alerts.yml:ro

  grafana:
    image: grafana/grafana:12.1.0
    ports: ["127.0.0.1:3000:3000"]
    environment:
      GF_SECURITY_ADMIN_USER: admin
      GF_SECURITY_ADMIN_PASSWORD: admin
    volumes:
      - ./grafana/provisioning:/etc/grafana/provisioning:ro
      - ./grafana/dashboards:/var/lib/grafana/dashboards:ro

  jaeger:
    image: jaegertracing/jaeger:2.8.0
    profiles: ["tracing"]
    ports: ["127.0.0.1:16686:16686"]

networks:
  default:
    ipam:
      config: [{ subnet: "${NODES_NET:-10.71.0}.0/24", ip_range: "${NODES_NET:-10.71.0}.128/25" }]

volumes:
  node1:
  node2:
  node3:
  node4:
  node5:
