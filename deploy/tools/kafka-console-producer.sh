#!/usr/bin/env bash
# kafka-console-producer: lines of standard input, with or without keys. `main` sources this file.
# shellcheck disable=SC2154 # `main` and its function `field` set the variables.

# Kafka stops at a line without the separator. `jackdaw produce` would send it without a key.
require_keys() {
  SEPARATOR=$separator awk '
    !index($0, ENVIRON["SEPARATOR"]) { print "No key separator found on line number " NR > "/dev/stderr"; exit 1 }
    { print; fflush() }'
}

parse 'bootstrap-server= broker-list= command-config= producer.config= topic= property+ reader-property+' "$@"
rename_option broker-list bootstrap-server
rename_option producer.config command-config
expect_operands ''
require topic
# `jackdaw produce` would take orders/1 for a partition.
[[ ${option[topic]} =~ ^[A-Za-z0-9._-]+$ ]] || fail "'${option[topic]}' is not a valid topic name"
has_keys=false separator=$'\t'
for property in "${repeated[@]#*=}"; do
  case $property in
    parse.key=true | parse.key=false) has_keys=${property#*=} ;;
    key.separator=?*) separator=${property#*=} ;;
    *) refuse "the property ${property%%=*} is not supported with this value" ;;
  esac
done
select_cluster
wait_for_brokers 1
if [ "$has_keys" = true ]; then
  require_keys | jackdaw produce "${cluster[@]}" "--key-separator=${separator//\\/\\x5c}" -- "${option[topic]}" >/dev/null || exit 1
else
  jackdaw produce "${cluster[@]}" -- "${option[topic]}" >/dev/null || exit 1
fi
