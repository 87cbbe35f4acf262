#!/usr/bin/env bash
# kafka_scripts.sh -- the part of tests/e2e/deployment/compose about the stand-ins for Kafka's scripts. That test sources it.
# tests/e2e/deployment/kafka_scripts has the forms; these checks are about the image.

# init_container [OPTION...] jackdaw:local COMMAND...: a container without settings, in the network of the node.
init_container() { timeout 120 docker run --rm --network scripts "$@"; }

test_kafka_scripts() {
  local path
  docker network create scripts >/dev/null
  ok 'scripts: a health check fails without a broker, also with &>' fails init_container --entrypoint /bin/sh jackdaw:local \
    -c 'kafka-broker-api-versions --bootstrap-server localhost:9092 &>/dev/null'
  docker run -d --name scripts-init --network scripts --entrypoint /bin/sh jackdaw:local \
    -c 'kafka-topics --bootstrap-server scripts-node:9192 --create --if-not-exists --topic orders --partitions 2' >/dev/null
  docker run -d --name scripts-node --network scripts jackdaw:local >/dev/null
  ok 'scripts: an init container waits for a node that starts after it' prints 0 timeout 120 docker wait scripts-init
  ok 'scripts: it creates its topic' says '^Created topic orders\.$' docker logs scripts-init
  ok 'scripts: they run as the command of a container' says $'\tPartitionCount: 2\t' init_container jackdaw:local \
    kafka-topics --bootstrap-server scripts-node:9192 --describe
  for path in {/opt/kafka/bin/,/opt/bitnami/kafka/bin/,}kafka-topics.sh {/usr/bin/,/bin/}kafka-topics; do
    ok "scripts: $path lists it" prints orders docker exec scripts-node "$path" --bootstrap-server :9092 --list
  done
  ok 'scripts: the other health checks pass' docker exec scripts-node sh -ec 'nc -z localhost 9092; cub kafka-ready -b localhost:9092 1 20
    kafka-broker-api-versions.sh --bootstrap-server localhost:9092; kafka-cluster.sh cluster-id --bootstrap-server localhost:9092'
  ok 'scripts: the producer writes a record with a key' prints $'k\tv' docker exec scripts-node sh -c \
    'printf "k\tv\n" | kafka-console-producer --bootstrap-server :9092 --topic orders --property parse.key=true &&
     jackdaw consume orders -e --print key,value'
  ok 'scripts: another one names its counterpart' says 'jackdaw acls list' fails docker exec scripts-node kafka-acls.sh --list
  docker rm --force --volumes scripts-init scripts-node >/dev/null
  docker network rm scripts >/dev/null
}
