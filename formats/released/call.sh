#!/usr/bin/env bash
# Makes a JSON call as a user of a playground, for records that no command reaches.
# Usage: call.sh ADDRESS PKI_DIRECTORY USER PATH BODY
set -euo pipefail
api=https://$1
identity=(--cacert "$2/ca.pem" --cert "$2/user-$3.pem" --key "$2/user-$3.key")
for header in "user: $3" 'agency: CBP' 'port: 2404' 'purpose: primary'; do
  identity+=(--header "portcullis-$header")
done
call() {
  curl --silent --show-error --fail-with-body --noproxy '*' --max-time 30 "${identity[@]}" \
    --header 'Content-Type: application/json' --data "$2" "$api$1"
}

banner=$(call /v1/sessions/banner '{}' | jq .sha256)
id=$(printf '%012x%s' "$(date +%s%3N)" "$(openssl rand -hex 10)")
session=$(call /v1/sessions/log-on "{\"request_id\": \"$id\", \"banner_sha256\": $banner}" | jq -r .session)
identity+=(--header "portcullis-session: $session")
call "$4" "$5"
