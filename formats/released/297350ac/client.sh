#!/usr/bin/env bash
# A JSON client of release 297350ac, from its tutorial. Never edit it: it must run against every later release.
# Usage: client.sh ADDRESS PKI_DIRECTORY
set -euo pipefail
trap 'echo "failed at line $LINENO" >&2' ERR
api=https://$1/v1
identity=(--cacert "$2/ca.pem" --cert "$2/user-officer.pem" --key "$2/user-officer.key")
for header in 'user: officer' 'agency: CBP' 'port: 2404' 'purpose: primary'; do
  identity+=(--header "portcullis-$header")
done

request() { curl --silent --show-error --noproxy '*' --max-time 30 "${identity[@]}" "$api/$1" "${@:2}"; }
call() { request "$1" --header 'Content-Type: application/json' --data "$2" "${@:3}"; }
request_id() { printf '%012x%s' "$(date +%s%3N)" "$(openssl rand -hex 10)"; }
# Passes an answer on if the jq condition holds.
expect() { jq --slurp --exit-status ".[0] | if $1 then . else error(tojson) end"; }

request openapi.json | expect '.paths | has("/v1/primary/inspect")' >/dev/null
banner=$(call sessions/banner '{}' | jq .sha256)
session=$(call sessions/log-on "{\"request_id\": \"$(request_id)\", \"banner_sha256\": $banner}" | expect .session)
identity+=(--header "portcullis-session: $(jq -r .session <<<"$session")")

lookout=$(jq -n --arg id "$(request_id)" '{request_id: $id, lookout: {subject: "person", action: "refer",
  reason: "warrant 17/2025", names: [{kind: "primary", full: "Percival Nkemelu"}]}}')
id=$(call lookouts/create "$lookout" | expect '.version == "1"' | jq .id)
call lookouts/create "$lookout" | expect ".id == $id and .version == \"1\"" >/dev/null

call screening/screen '{"name": "Persival Nkemelu", "freshness": "linearizable"}' --http1.1 |
  expect ".partial == false and .hits[0].id == $id" |
  expect '.hits[0].action == "refer" and .audit.receipt > ""' >/dev/null

call screening/screen '{"name": "Ann Lee", "birth_date": "1970-13"}' |
  expect '.status == 400 and .code == "invalid" and .field == "birth_date"' >/dev/null
call screening/screen '{"name": "Ann Lee", "dob": "1970"}' | expect '.status == 400 and .code == "invalid"' >/dev/null

printf '%s\n' '{"row": 1, "question": {"name": "Persival Nkemelu"}}' \
  '{"row": 2, "question": {"name": "Olga Sorokina"}}' '{"row": 3, "question": "Bo Lind"}' |
  request screening/batch --header 'Content-Type: application/x-ndjson' --data-binary @- | jq --slurp . |
  expect '[.[] | .problem.field // (.answer.hits | length)] == [1, 0, "question"]' >/dev/null

lane='"lane": "4", "direction": "inbound", "mode": "land"'
traveller='{"name": "Percival Nkemelu", "document": "T8830952"}'
encounter=$(call primary/inspect "{$lane, \"travellers\": [$traveller]}" |
  expect ".refer and .advice == \"refer\" and .travellers[0].hits[0].id == $id" | jq .encounter)
disposal="{\"request_id\": \"$(request_id)\", \"encounter\": $encounter, $lane,
  \"travellers\": [{\"traveller\": $traveller, \"disposition\": \"referred\"}]}"
opened=$(call primary/dispose "$disposal" | expect '.cases[0].kind == "secondary"' | jq '.cases[0].id')
call secondary/queue '{}' | expect "any(.cases[]; .id == $opened)" >/dev/null
call secondary/get "{\"id\": $opened}" | expect '.state == "waiting"' >/dev/null
