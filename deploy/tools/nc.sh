#!/usr/bin/env bash
# nc: -z, which tests whether a TCP port is open. `main` sources this file.

refuse() { fail "$1. Jackdaw's image has only \`nc -z [-v] [-w SECONDS] HOST PORT\`; see also \`jackdaw health --help\`."; }

is_scan='' is_verbose='' timeout_s=0
while [ $# != 0 ]; do
  OPTIND=1
  while getopts :zvnw: letter; do
    case $letter in
      z) is_scan=yes ;;
      v) is_verbose=yes ;;
      n) ;; # An address needs no lookup anyway.
      w) timeout_s=$OPTARG ;;
      *) refuse "-$OPTARG is not supported" ;;
    esac
  done
  shift $((OPTIND - 1))
  if [ $# != 0 ]; then operands+=("$1") && shift; fi
done
[ -n "$is_scan" ] || refuse '-z is required'
[[ $timeout_s =~ ^[0-9]+s?$ ]] || refuse '-w expects seconds'
[[ ${#operands[@]} = 2 && ${operands[1]} =~ ^[0-9]{1,5}$ && $((10#${operands[1]})) -le 65535 ]] || refuse 'expected a host and a port'
host=${operands[0]} port=${operands[1]}

# shellcheck disable=SC2016 # The inner shell expands them.
if errors=$(timeout "$timeout_s" bash -c ': <"/dev/tcp/$1/$2"' nc "$host" "$port" 2>&1); then
  [ -z "$is_verbose" ] || echo "Connection to $host $port port [tcp/*] succeeded!" >&2
else
  errors=${errors%%$'\n'*}
  errors=${errors:-timed out}
  [ -z "$is_verbose" ] || fail "connect to $host port $port (tcp) failed: ${errors##*: }"
  exit 1
fi
