#!/usr/bin/env bash
# kafka-broker-api-versions: the brokers, without their lists of APIs. `main` sources this file.
# shellcheck disable=SC2034,SC2154 # It shares variables with `main`.

parse 'bootstrap-server= command-config=' "$@"
expect_operands ''
select_cluster
wait_s=0 # Kafka's script does not wait either.
wait_for_brokers 1
for row in "${brokers[@]}"; do
  for key in host port id rack; do field $key $key "$row"; done
  printf '%s:%s (id: %s rack: %s isFenced: false) -> (\n)\n' "$host" "$port" "$id" "$rack"
done
