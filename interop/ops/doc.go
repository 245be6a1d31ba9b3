// Package ops tests the installed testnet command with the programs that operate it: Node, Chromium,
// Prometheus, an OTLP receiver, kube-apiserver, docker-compose and systemd-analyze. Each test with a server runs
// in a network namespace of its own. The script .ci/ops installs the programs and runs the tests.
package ops
