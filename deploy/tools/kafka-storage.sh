#!/usr/bin/env bash
# kafka-storage: random-uuid. `main` sources this file.

[ "$*" = random-uuid ] || refuse 'only random-uuid is supported; remove this command'
# An ID that begins with a hyphen would look like an option.
id=-
while [[ $id = -* ]]; do id=$(head -c 16 /dev/urandom | basenc --base64url); done
echo "${id%==}"
