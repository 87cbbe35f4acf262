#!/usr/bin/env bash
# cub: kafka-ready BROKERS SECONDS, of Confluent's images. `main` sources this file.
# shellcheck disable=SC2034,SC2154 # It shares variables with `main`.

USAGE='kafka-ready -b HOST:PORT [-c FILE] BROKERS SECONDS'

refuse() { fail "$1. Jackdaw's image has only \`cub $USAGE\`; see also \`jackdaw health --help\`."; }

parse 'bootstrap_broker_list= b= config= c=' "$@"
rename_option b bootstrap-server
rename_option bootstrap_broker_list bootstrap-server
rename_option c command-config
rename_option config command-config
[[ ${operands[*]} =~ ^kafka-ready\ ([0-9]{1,9})\ ([0-9]{1,9})$ ]] || refuse "'${operands[*]}' is not supported"
expected=$((10#${BASH_REMATCH[1]})) timeout_s=$((10#${BASH_REMATCH[2]}))
has bootstrap-server || refuse '-b is required'
select_cluster
wait_s=$timeout_s
wait_for_brokers $expected
