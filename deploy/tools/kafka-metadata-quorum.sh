#!/usr/bin/env bash
# kafka-metadata-quorum: describe --status. `main` sources this file.
# shellcheck disable=SC2154 # `main` and its function `field` set the variables.

print_line() { printf '%-24s%s\n' "$1:" "$2"; }

parse 'bootstrap-server= bootstrap-controller= command-config= status' "$@"
expect_operands describe
has status || refuse 'describe needs --status' describe
select_cluster
ask quorum show --json
leader='' voters='' lag_max=0
while read -r row; do
  for key in id role directory_id lag; do field $key $key "$row"; done
  [ "$role" != leader ] || leader=$id
  [ "$role" != learner ] || continue
  voters+=", {\"id\": $id, \"directoryId\": \"$directory_id\"}"
  if [[ $lag != null && $lag -gt $lag_max ]]; then lag_max=$lag; fi
done < <(rows id)
[ -n "$leader" ] || fail 'the controllers have no leader'

# `jackdaw cluster` does not take the address of a controller.
if has bootstrap-server; then
  run cluster --json
  for key in cluster_id term; do field $key $key "$answer"; done
  print_line ClusterId "$cluster_id"
fi
print_line LeaderId "$leader"
if has bootstrap-server; then print_line LeaderEpoch "$term"; fi
print_line MaxFollowerLag "$lag_max"
print_line CurrentVoters "[${voters#, }]"
