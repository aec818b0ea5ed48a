#!/usr/bin/env bash
# A JSON client of release fec49ebf. Never edit it: it must run against every later release.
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

request openapi.json | expect '.paths | has("/v1/primary/examine")' >/dev/null
banner=$(call sessions/banner '{}' | jq .sha256)
session=$(call sessions/log-on "{\"request_id\": \"$(request_id)\", \"banner_sha256\": $banner}" | expect .session)
identity+=(--header "portcullis-session: $(jq -r .session <<<"$session")")

lookout='{"subject": "person", "action": "armed-and-dangerous", "reason": "warrant 31/2026",
  "names": [{"kind": "primary", "full": "Thaddeus Okonkwo-Lindqvist"}]}'
id=$(call lookouts/create "{\"request_id\": \"$(request_id)\", \"lookout\": $lookout}" | expect .id | jq .id)
call screening/screen '{"name": "Tadeus Okonkwo-Lindqvist", "freshness": "linearizable"}' |
  expect ".advice == \"refer\" and .hits[0].id == $id" |
  expect '.verdict.safety == ["armed-and-dangerous"] and .verdict.unchecked == []' >/dev/null
call lookout-checks/duplicates "{\"lookout\": $lookout}" | expect ".duplicates[0].record.id == $id" >/dev/null
call lookout-edits/get "{\"id\": $id}" | expect '.edit == null and .audit.receipt > ""' >/dev/null

lane='"lane": "4", "direction": "inbound", "mode": "land"'
traveller='{"name": "Thaddeus Okonkwo-Lindqvist", "nationality": "NGA", "document": "passport:A50917736:NGA"}'
examination="{\"inspection\": {$lane, \"travellers\": [$traveller]},
  \"scans\": [{\"traveller\": 1, \"visa\": \"N2209481:USA\"}]}"
encounter=$(call primary/examine "$examination" |
  expect ".verdict.advice == \"refer\" and .travellers[0].hits[0].id == $id" |
  expect '.travellers[0].visa.state == "unknown"' | jq .encounter)
decide() {
  call primary/decide "{\"request_id\": \"$(request_id)\", \"encounter\": $encounter, $lane,
    \"travellers\": [{\"traveller\": $traveller, $1}]}"
}
# An admission against the advice needs a reason.
decide '"disposition": "admitted", "class_of_admission": "B2"' | expect '.status == 400 and .code == "invalid"' >/dev/null
crossing=$(decide '"disposition": "referred"' | expect '.cases[0].kind == "secondary"' | jq '.crossings[0]')

correct() {
  call primary/correct-crossing "{\"request_id\": \"$(request_id)\", \"id\": $crossing, \"expected_version\": \"1\",
    \"reason\": \"The plate was left out\", \"plate\": \"TX:KLM4821\"}"
}
correct | expect '.version == "2"' >/dev/null
correct | expect '.status == 409 and .code == "stale-version"' >/dev/null
call primary/crossing-versions "{\"id\": $crossing}" | expect '[.versions[].version] == ["2", "1"]' >/dev/null
call lookout-checks/encounters "{\"id\": $id}" | expect ".encounters[0].traveller.crossing == $crossing" >/dev/null
call persons/get "{\"id\": $crossing}" | expect "any(.records[]; .id == $crossing)" >/dev/null
