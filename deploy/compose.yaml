# Three controllers and three brokers on one host.
#
#   docker compose -f deploy/compose.yaml up -d --build --wait
#   docker compose -f deploy/compose.yaml exec client jackdaw cluster
#   kcat -b 127.0.0.1:9092,127.0.0.1:9093,127.0.0.1:9094 -L        a client on the host: EXTERNAL
#   a client in the network "jackdaw": broker-1:29092,...          INTERNAL
#   http://127.0.0.1:9640/, 9641 and 9642                          the pages of the brokers
#   http://127.0.0.1:9643/                                         the page of controller-1, which outlives any broker
#   http://127.0.0.1:9640/registry                                 the schema registry; in the network, http://broker-1:8081
#
# JACKDAW_PORT_1, _2 and _3, and JACKDAW_PORT_PAGE, _PAGE_2, _PAGE_3 and _PAGE_CONTROLLER set the host ports.
# JACKDAW_PORT_SCHEMAS=8081 gives the registry a URL without a path; by default, Docker chooses that port.
# JACKDAW_NETWORK sets the network name.

x-node: &node
  image: jackdaw:local
  pull_policy: never # It is built here, by controller-1.
  networks: [jackdaw]
  restart: unless-stopped # After a crash and a reboot, not after `docker compose kill` or `stop`.
  stop_grace_period: 30s
  # `up --wait` fails at once for an unhealthy node, so a node must not become unhealthy because other nodes are down.
  healthcheck:
    test: ["CMD", "jackdaw", "health", "--http", "127.0.0.1:9640", "--allow-lost-quorum"]
    interval: 2s
    timeout: 3s
    retries: 5
    start_period: 2m

x-controller-keys: &controller-keys
  KAFKA_PROCESS_ROLES: controller
  KAFKA_ALLOW_UNAUTHENTICATED_LISTENERS: CONTROLLER,HTTP # The page shows records.
  KAFKA_LISTENERS: CONTROLLER://0.0.0.0:9093
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: CONTROLLER:PLAINTEXT
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_CONTROLLER_QUORUM_VOTERS: &voters 101@controller-1:9093,102@controller-2:9093,103@controller-3:9093
  # For `jackdaw` in a container.
  JACKDAW_BOOTSTRAP: &bootstrap broker-1:29092,broker-2:29092,broker-3:29092
  JACKDAW_HTTP: &http controller-1:9640,controller-2:9640,controller-3:9640,broker-1:9640,broker-2:9640,broker-3:9640

x-broker-keys: &broker-keys
  KAFKA_PROCESS_ROLES: broker
  KAFKA_NUM_BROKERS_PER_HOST: 3 # Each has a shard for every third CPU.
  KAFKA_ALLOW_UNAUTHENTICATED_LISTENERS: INTERNAL,EXTERNAL,HTTP,HTTP_SCHEMAS # The page shows records, and /registry takes changes.
  KAFKA_LISTENERS: INTERNAL://0.0.0.0:29092,EXTERNAL://0.0.0.0:9092
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INTERNAL:PLAINTEXT,EXTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT
  KAFKA_SCHEMA_REGISTRY_LISTENERS: http://0.0.0.0:8081
  KAFKA_INTER_BROKER_LISTENER_NAME: INTERNAL
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_CONTROLLER_QUORUM_VOTERS: *voters
  JACKDAW_BOOTSTRAP: *bootstrap
  JACKDAW_HTTP: *http

x-broker: &broker
  <<: *node
  depends_on:
    controller-1: {condition: service_started}
    controller-2: {condition: service_started}
    controller-3: {condition: service_started}

services:
  controller-1:
    <<: *node
    build:
      context: ..
      dockerfile: deploy/Dockerfile
    ports:
      - "127.0.0.1:${JACKDAW_PORT_PAGE_CONTROLLER:-9643}:9640"
    environment:
      <<: *controller-keys
      KAFKA_NODE_ID: 101
    volumes:
      - controller-1:/var/lib/jackdaw/data

  controller-2:
    <<: *node
    environment:
      <<: *controller-keys
      KAFKA_NODE_ID: 102
    volumes:
      - controller-2:/var/lib/jackdaw/data

  controller-3:
    <<: *node
    environment:
      <<: *controller-keys
      KAFKA_NODE_ID: 103
    volumes:
      - controller-3:/var/lib/jackdaw/data

  broker-1:
    <<: *broker
    ports:
      - "127.0.0.1:${JACKDAW_PORT_1:-9092}:9092"
      - "127.0.0.1:${JACKDAW_PORT_PAGE:-9640}:9640"
      - "127.0.0.1:${JACKDAW_PORT_SCHEMAS:-0}:8081"
    environment:
      <<: *broker-keys
      KAFKA_NODE_ID: 1
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://broker-1:29092,EXTERNAL://127.0.0.1:${JACKDAW_PORT_1:-9092}
    volumes:
      - broker-1:/var/lib/jackdaw/data

  broker-2:
    <<: *broker
    ports:
      - "127.0.0.1:${JACKDAW_PORT_2:-9093}:9092"
      - "127.0.0.1:${JACKDAW_PORT_PAGE_2:-9641}:9640"
    environment:
      <<: *broker-keys
      KAFKA_NODE_ID: 2
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://broker-2:29092,EXTERNAL://127.0.0.1:${JACKDAW_PORT_2:-9093}
    volumes:
      - broker-2:/var/lib/jackdaw/data

  broker-3:
    <<: *broker
    ports:
      - "127.0.0.1:${JACKDAW_PORT_3:-9094}:9092"
      - "127.0.0.1:${JACKDAW_PORT_PAGE_3:-9642}:9640"
    environment:
      <<: *broker-keys
      KAFKA_NODE_ID: 3
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://broker-3:29092,EXTERNAL://127.0.0.1:${JACKDAW_PORT_3:-9094}
    volumes:
      - broker-3:/var/lib/jackdaw/data

  # For `docker compose exec client jackdaw ...`, whichever nodes are down.
  client:
    <<: *node
    command: [bash, -c, "trap 'exit 0' TERM INT; sleep infinity & wait"]
    healthcheck: {test: ["CMD", "true"], interval: 2s} # `up --wait` fails for a disabled one.
    environment:
      JACKDAW_BOOTSTRAP: *bootstrap
      JACKDAW_HTTP: *http
    tmpfs: /var/lib/jackdaw/data # Instead of an anonymous volume.
    dns_opt: ["timeout:1", "attempts:1"] # Docker looks for the name of a killed node outside, which is slow on a host without a network.

networks:
  jackdaw:
    name: ${JACKDAW_NETWORK:-jackdaw}

volumes:
  controller-1: {}
  controller-2: {}
  controller-3: {}
  broker-1: {}
  broker-2: {}
  broker-3: {}
