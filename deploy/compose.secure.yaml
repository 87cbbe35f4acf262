# Three controllers and three brokers on one host, with TLS, SCRAM and ACLs.
#
#   export COMPOSE_FILE=deploy/compose.secure.yaml
#   docker compose up -d --build --wait
#   docker compose run --rm admin jackdaw users set alice
#
# The service "secrets" creates the CA, the certificates and the password of admin at the first start. They exist only in volumes.
# A client on the host uses 127.0.0.1:9092 (EXTERNAL), a client in the network broker-1:19092 (NETWORK).
# The schema registry is at https://127.0.0.1:9640/registry, and in the network at https://broker-1:8081.
# The brokers' pages are at https://127.0.0.1:9640/, 9641 and 9642, with certificates of that CA. This prints the password of admin:
#
#   docker compose run --rm admin grep password /secrets/admin/client.properties
#
# JACKDAW_PORT_1, _2 and _3, and JACKDAW_PORT_PAGE, _PAGE_2 and _PAGE_3 set the host ports. JACKDAW_NETWORK sets the network name.

x-node: &node
  image: jackdaw:local
  pull_policy: never # It is built here, by the service "secrets".
  networks: [jackdaw]
  restart: unless-stopped # After a crash and a reboot, not after `docker compose kill` or `stop`.
  stop_grace_period: 30s
  depends_on:
    secrets: {condition: service_completed_successfully}
  # `up --wait` fails at once for an unhealthy node, so a node must not become unhealthy because other nodes are down.
  healthcheck:
    test: ["CMD", "jackdaw", "health", "--http", "127.0.0.1:9640", "--allow-lost-quorum"]
    interval: 2s
    timeout: 3s
    retries: 5
    start_period: 2m

x-node-keys: &node-keys
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_CONTROLLER_QUORUM_VOTERS: 101@controller-1:9093,102@controller-2:9093,103@controller-3:9093
  KAFKA_SSL_KEYSTORE_LOCATION: /etc/jackdaw/secrets/node.pem
  KAFKA_SSL_TRUSTSTORE_LOCATION: /etc/jackdaw/secrets/ca.pem
  KAFKA_NODE_PRINCIPALS: >-
    1=User:CN=node-1; 2=User:CN=node-2; 3=User:CN=node-3;
    101=User:CN=node-101; 102=User:CN=node-102; 103=User:CN=node-103
  KAFKA_AUTHORIZER_CLASS_NAME: org.apache.kafka.metadata.authorizer.StandardAuthorizer
  KAFKA_SUPER_USERS: User:admin

x-controller-keys: &controller-keys
  <<: *node-keys
  KAFKA_PROCESS_ROLES: controller
  KAFKA_LISTENERS: CONTROLLER://0.0.0.0:9093
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: CONTROLLER:SSL
  KAFKA_SSL_CLIENT_AUTH: required
  KAFKA_SASL_BOOTSTRAP_USERS_FILE: /etc/jackdaw/secrets/users.txt

x-broker-keys: &broker-keys
  <<: *node-keys
  KAFKA_PROCESS_ROLES: broker
  KAFKA_NUM_BROKERS_PER_HOST: 3 # Each has a shard for every third CPU.
  KAFKA_LISTENERS: INTERNAL://0.0.0.0:29092,NETWORK://0.0.0.0:19092,EXTERNAL://0.0.0.0:9092
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INTERNAL:SSL,NETWORK:SASL_SSL,EXTERNAL:SASL_SSL,CONTROLLER:SSL
  KAFKA_HTTP_LISTENERS: http://0.0.0.0:9640,https://0.0.0.0:9643
  KAFKA_SCHEMA_REGISTRY_LISTENERS: https://0.0.0.0:8081
  KAFKA_INTER_BROKER_LISTENER_NAME: INTERNAL
  KAFKA_LISTENER_NAME_INTERNAL_SSL_CLIENT_AUTH: required
  KAFKA_SASL_ENABLED_MECHANISMS: SCRAM-SHA-512,SCRAM-SHA-256

services:
  secrets:
    image: jackdaw:local
    pull_policy: never
    build:
      context: ..
      dockerfile: deploy/Dockerfile
    user: root
    network_mode: none
    healthcheck: {disable: true}
    command: >-
      /usr/local/libexec/jackdaw/create-secrets
      controller-1=101 controller-2=102 controller-3=103 broker-1=1 broker-2=2 broker-3=3
    volumes:
      - admin-secrets:/secrets/admin
      - controller-1-secrets:/secrets/controller-1
      - controller-2-secrets:/secrets/controller-2
      - controller-3-secrets:/secrets/controller-3
      - broker-1-secrets:/secrets/broker-1
      - broker-2-secrets:/secrets/broker-2
      - broker-3-secrets:/secrets/broker-3

  # For `docker compose run --rm admin jackdaw ...`; `up` does not start it.
  admin:
    image: jackdaw:local
    pull_policy: never
    profiles: [admin]
    networks: [jackdaw]
    healthcheck: {disable: true}
    command: jackdaw cluster
    environment:
      JACKDAW_COMMAND_CONFIG: /secrets/admin/client.properties
      JACKDAW_BOOTSTRAP: broker-1:19092,broker-2:19092,broker-3:19092
      JACKDAW_HTTP: controller-1:9640,controller-2:9640,controller-3:9640,broker-1:9640,broker-2:9640,broker-3:9640
    volumes:
      - admin-secrets:/secrets/admin

  controller-1:
    <<: *node
    environment:
      <<: *controller-keys
      KAFKA_NODE_ID: 101
    volumes:
      - controller-1-data:/var/lib/jackdaw/data
      - controller-1-secrets:/etc/jackdaw/secrets:ro

  controller-2:
    <<: *node
    environment:
      <<: *controller-keys
      KAFKA_NODE_ID: 102
    volumes:
      - controller-2-data:/var/lib/jackdaw/data
      - controller-2-secrets:/etc/jackdaw/secrets:ro

  controller-3:
    <<: *node
    environment:
      <<: *controller-keys
      KAFKA_NODE_ID: 103
    volumes:
      - controller-3-data:/var/lib/jackdaw/data
      - controller-3-secrets:/etc/jackdaw/secrets:ro

  broker-1:
    <<: *node
    ports:
      - "127.0.0.1:${JACKDAW_PORT_1:-9092}:9092"
      - "127.0.0.1:${JACKDAW_PORT_PAGE:-9640}:9643"
      - "127.0.0.1:${JACKDAW_PORT_SCHEMAS:-0}:8081"
    environment:
      <<: *broker-keys
      KAFKA_NODE_ID: 1
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://broker-1:29092,NETWORK://broker-1:19092,EXTERNAL://127.0.0.1:${JACKDAW_PORT_1:-9092}
    volumes:
      - broker-1-data:/var/lib/jackdaw/data
      - broker-1-secrets:/etc/jackdaw/secrets:ro

  broker-2:
    <<: *node
    ports:
      - "127.0.0.1:${JACKDAW_PORT_2:-9093}:9092"
      - "127.0.0.1:${JACKDAW_PORT_PAGE_2:-9641}:9643"
    environment:
      <<: *broker-keys
      KAFKA_NODE_ID: 2
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://broker-2:29092,NETWORK://broker-2:19092,EXTERNAL://127.0.0.1:${JACKDAW_PORT_2:-9093}
    volumes:
      - broker-2-data:/var/lib/jackdaw/data
      - broker-2-secrets:/etc/jackdaw/secrets:ro

  broker-3:
    <<: *node
    ports:
      - "127.0.0.1:${JACKDAW_PORT_3:-9094}:9092"
      - "127.0.0.1:${JACKDAW_PORT_PAGE_3:-9642}:9643"
    environment:
      <<: *broker-keys
      KAFKA_NODE_ID: 3
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://broker-3:29092,NETWORK://broker-3:19092,EXTERNAL://127.0.0.1:${JACKDAW_PORT_3:-9094}
    volumes:
      - broker-3-data:/var/lib/jackdaw/data
      - broker-3-secrets:/etc/jackdaw/secrets:ro

networks:
  jackdaw:
    name: ${JACKDAW_NETWORK:-jackdaw}

# The names differ from those of compose.yaml, whose cluster has no users.
volumes:
  admin-secrets: {}
  controller-1-data: {}
  controller-1-secrets: {}
  controller-2-data: {}
  controller-2-secrets: {}
  controller-3-data: {}
  controller-3-secrets: {}
  broker-1-data: {}
  broker-1-secrets: {}
  broker-2-data: {}
  broker-2-secrets: {}
  broker-3-data: {}
  broker-3-secrets: {}
