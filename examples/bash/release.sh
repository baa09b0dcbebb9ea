#!/usr/bin/env bash
# A workflow in bash, with curl and jq: it builds a release, waits for an approval, and deploys it.
# It follows docs/api/sessions.md, but has no branches, and ends with its session.
#
#   bash release.sh &
#   slct run start release '"1.4"' --id 1
#   slct run tell release/1 approve '"the team"'
#   slct run result release/1

release() {
  step build echo "built $1"
  local built=$value
  inbox approve
  step deploy echo "$built, approved by $value"
}

# ---- the SDK

api=${SLCT_ENDPOINTS:-http://127.0.0.1:8081}
request=(curl -sS --fail-with-body -H "Content-Type: application/json" -H "Slct-Worker: bash-$$-$RANDOM")
[ -z "$SLCT_TOKEN" ] || request+=(-H "Authorization: Bearer $SLCT_TOKEN")

field() { jq -rc "$1" <<<"$line"; }
send() { "${request[@]}" "${api%%,*}/session/$session" -d "[$1]"; }
answer() { send "$(jq -c --argjson n "$(field .N)" '{Is: "turns", N: $n, Turns: [[.]]}' <<<"$1")"; }

# Runs the workflow from its top with the events so far. The first operation without an event ends this subshell.
execute() (
  mapfile -t events <<<"${known[$(field .Run)]}"
  op=0
  release "$(jq -r .Start.Input <<<"${events[0]}")"
  answer "$(jq -nc --arg value "$value" '{Do: "end", Value: $value}')"
)

# Sets $value to the result of the next operation. Its arguments are the command, and the program of a step.
operation() {
  op=$((op + 1))
  if [ -n "${events[op]}" ]; then
    value=$(jq -r .Value <<<"${events[op]}")
    error=$(jq -c '.Error // .Cancel // empty' <<<"${events[op]}")
    [ -z "$error" ] && return
    answer "{\"Do\":\"end\",\"Error\":$error}"
  elif [ "$(field .Is)" = attempt ]; then
    attempt "${@:2}"
  else
    answer "$(jq -c --arg op "$op" '.Op = $op' <<<"$1")"
  fi
  exit
}

# A step that takes more than 10 seconds would also have to send empty requests.
attempt() {
  local output outcome='{Value: $text}'
  output=$("$@" </dev/null) || outcome='{Error: {Message: "the program has failed: \($text)"}}'
  send "$(jq -nc --argjson n "$(field .N)" --arg text "$output" "{Is: \"ended\", N: \$n} + $outcome")"
}

step() { operation "$(jq -nc --arg name "$1" '{Do: "step", Name: $name}')" "${@:2}"; }
inbox() { operation "$(jq -nc --arg name "$1" '{Do: "select", Cases: [{Inbox: $name}]}')"; }

# The events of each execution, one in each line.
known=()
hello='{"Protocol":1,"Epochs":true,"Workflows":[{"Name":"release","Version":"1"}]}'
while read -r line; do
  case $(field .Is) in
    session) session=$(field .Session) ;;
    turns) known[$(field .Run)]+=$(field '.Turns[0][0]')$'\n' && execute ;;
    attempt) execute ;;
    forget) unset "known[$(field .Run)]" ;;
    log | end) field '.Text // .Reason' >&2 ;;
  esac
done < <("${request[@]}" -N "${api%%,*}/session" -d "$hello")
