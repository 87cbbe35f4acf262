#!/usr/bin/env bash
# single_node.sh -- the part of tests/e2e/deployment/compose about docs/test-broker.md. That test sources it, and sets $work.

SINGLE_NODE=JACKDAW_CONFIG=/etc/jackdaw/single-node.properties

# page_block HEADING: the first block under that heading.
page_block() {
  awk -v heading="## $1" '$0 == heading { found = 1 } found && /^    / { print substr($0, 5); seen = 1; next } seen && NF { exit }' \
    docs/test-broker.md | grep .
}

run_page_block() {
  local block
  block=$(page_block "$1") && timeout 300 bash -e -o pipefail -c "$block" </dev/null
}

# The blocks name no engine, so Python gets that of this test.
with_testcontainers() {
  DOCKER_HOST=unix:///run/docker.sock TESTCONTAINERS_HOST_OVERRIDE=localhost TESTCONTAINERS_RYUK_DISABLED=true \
    PYTHONPATH=${work:?}/python timeout 600 python3 "$@"
}

run_python_block() {
  local block
  block=$(page_block "$1") && with_testcontainers -c "$block"
}

is_ready() { docker exec kafka jackdaw health --http 127.0.0.1:9640 --ready --wait 120; }
mapped_port() { docker port kafka 9092 | sed -n '1s/.*://p'; }
reads() { prints hello timeout 120 "$work/jackdaw" consume orders -b "$1" --exit-at-end </dev/null; }
remove_node() { docker rm --force --volumes kafka >/dev/null; }
ends_with() { prints "$1" timeout 120 docker wait kafka; }
stops() { docker stop --time 120 kafka && ends_with 0; }

# kill_in_node PROGRAM. The command may die with the container.
kill_in_node() {
  # shellcheck disable=SC2016 # The container's shell expands it.
  docker exec kafka bash -c 'for p in /proc/[0-9]*; do [[ ! $p/exe -ef /usr/local/bin/$0 ]] || kill -KILL "${p#/proc/}"; done' "$1" >/dev/null
}

# uses_everything ADDRESS: a transaction, a consumer group and a share group.
uses_everything() {
  local jackdaw=(timeout 120 "$work/jackdaw")
  echo hello | "${jackdaw[@]}" produce orders -b "$1" --transaction \
    && says '^hello$' "${jackdaw[@]}" consume orders -b "$1" --group readers --count 1 </dev/null \
    && "${jackdaw[@]}" configs set group workers share.auto.offset.reset=earliest -b "$1" </dev/null \
    && says '^hello$' "${jackdaw[@]}" consume orders -b "$1" --share --group workers --count 1 </dev/null
}

# exits STATUS PATTERN COMMAND...
exits() {
  local out
  out=$(timeout 120 "${@:3}" 2>&1)
  [ $? = "$1" ] && grep -qE -- "$2" <<<"$out" && return
  echo "$out"
  return 1
}

refuses() { exits 2 "$1" docker run --rm "${@:2}"; }

test_fixed_port() {
  ok 'single node: it starts without settings' run_page_block 'One container'
  ok 'single node: it becomes ready' is_ready
  ok 'single node: its log says what it is' says 'is a single node for tests' docker logs kafka
  ok 'single node: a transaction, a consumer group and a share group work' uses_everything localhost:9092
  ok 'single node: another container reads' prints hello \
    timeout 120 docker run --rm --link kafka jackdaw:local jackdaw consume orders -b kafka:9192 --exit-at-end
  ok 'single node: it stops in order' stops
  docker start kafka >/dev/null
  ok 'single node: it starts again' is_ready
  ok 'single node: it has kept the record' reads localhost:9092
  kill_in_node jackdaw-controller
  ok 'single node: the container ends with its controller' ends_with 137
  remove_node
}

# Nothing listens on port 9092 of the host now, so a client works only with the new address.
test_random_port() {
  local address
  ok 'random port: the node gets its address' run_page_block 'A random port'
  ok 'random port: a transaction, a consumer group and a share group work' uses_everything "localhost:$(mapped_port)"
  for address in '' 65536 'a,B://b:1'; do
    ok "random port: the address '$address' is refused" exits 2 'HOST:PORT or PORT is expected' docker exec kafka advertise "$address"
  done
  ok 'random port: the address changes again' docker exec kafka advertise "127.0.0.1:$(mapped_port)"
  ok 'random port: the record is still there' reads "localhost:$(mapped_port)"
  kill_in_node jackdaw-broker
  ok 'random port: the container ends with its broker' ends_with 137
  remove_node
}

test_lost_settings() {
  local data=/var/lib/jackdaw/data
  cp deploy/single-node.properties "$work/own.properties" && chmod a+r "$work/own.properties"
  docker run -d --name kafka -v other:$data -v "$work/own.properties:/etc/jackdaw/server.properties" -e KAFKA_LOG_DIRS=$data \
    jackdaw:local >/dev/null
  ok 'lost settings: a node with settings runs' is_ready
  ok 'lost settings: advertise leaves it alone' exits 1 'not the single node' docker exec kafka advertise 1
  ok 'lost settings: it stops in order' stops
  remove_node
  ok 'lost settings: its volume alone is refused' refuses "no settings, but it has $data/" -v other:$data jackdaw:local
  ok 'lost settings: also at another path' refuses 'but it has /my data/meta.properties' -v 'other:/my data' jackdaw:local
  docker volume rm other >/dev/null

  ok 'lost settings: a variable alone is refused' refuses "add $SINGLE_NODE" -e KAFKA_NUM_PARTITIONS=3 jackdaw:local
  ok 'lost settings: so is an option' refuses 'node.id is not set' jackdaw:local --check-config
  ok 'lost settings: so is an empty file' refuses 'node.id is not set' -v /dev/null:/etc/jackdaw/server.properties jackdaw:local
  ok 'lost settings: so are secrets' refuses 'node.id is not set' --tmpfs /etc/jackdaw/secrets jackdaw:local
  ok 'single node: it takes settings on request' docker run --rm -e $SINGLE_NODE -e KAFKA_NUM_PARTITIONS=3 jackdaw:local --check-config
}

test_single_node() {
  test_fixed_port
  test_random_port
  test_lost_settings
  ok "Testcontainers: the page's example runs" run_python_block Testcontainers
  docker tag jackdaw:local jackdaw:8.0.0
  ok "Testcontainers: Python's module works with KRaft" with_testcontainers tests/e2e/support/kafka_modules.py kraft
  docker rmi jackdaw:8.0.0 >/dev/null
  ok 'Testcontainers: the variables and the script for apache/kafka work' with_testcontainers tests/e2e/support/kafka_modules.py apache
}
