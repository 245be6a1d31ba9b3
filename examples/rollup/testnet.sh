#!/usr/bin/env bash
# Runs faults.yaml on four processes, while a client outside the network asks for statements and certificates.
# It fails if the scenario does, or if a fault leaves the client without answers.
#
#   go build -o bin/ ./examples/rollup/... && bash examples/rollup/testnet.sh bin
set -euo pipefail
bin=${1:?give the directory that holds rollup and client}
dir=$(mktemp -d)
"$bin/rollup" scenario "$(dirname "$0")/faults.yaml" --processes --data-dir "$dir/net" --base-port 0 --dashboard-port 0 >"$dir/log" 2>&1 &
scenario=$!
trap 'kill $scenario 2>/dev/null || true; wait; cat "$dir/log"; rm -rf "$dir"' EXIT

# ask NODE FLAG... runs the client. The log has the nodes' addresses and alice's.
ask() {
	local address alice
	address=$(awk -v node="$1" '$1 == node { print $NF; exit }' "$dir/log")
	alice=$(awk '$1 == "alice" { print $2; exit }' "$dir/log")
	"$bin/client" --dial "$address" --account "$alice" "${@:2}" >/dev/null
}

# during FAULT END NODE FLAG... requires an answer of a node between two steps of the scenario.
during() {
	until grep -q "^scenario: .*: $1" "$dir/log"; do
		kill -0 $scenario
		sleep 0.1
	done
	until ask "${@:3}"; do
		kill -0 $scenario
	done
	if grep -q "^scenario: .*: $2" "$dir/log"; then
		echo "$3 has not answered before the step $2" >&2
		exit 1
	fi
	echo "$3 answers after the step $1"
}

certified=(--genesis "$dir/net/genesis.cbor")
during partition heal node0 "${certified[@]}"
during partition heal node3 # it is cut off, so it has statements, but no quorum
during kill restart node2 "${certified[@]}"
wait $scenario
