#!/usr/bin/env bash
# kafka-cluster: cluster-id. `main` sources this file.
# shellcheck disable=SC2154 # `main` and its function `field` set the variables.

parse 'bootstrap-server= b= command-config= config= c=' "$@"
rename_option b bootstrap-server
rename_option c command-config
rename_option config command-config
expect_operands cluster-id
select_cluster
wait_for_brokers 1
# The status is 1 without an active controller, but the brokers still know the ID.
attempt cluster --json || [[ $answer = *'"cluster_id":"'* ]] || give_up
field id cluster_id "$answer"
echo "Cluster ID: $id"
