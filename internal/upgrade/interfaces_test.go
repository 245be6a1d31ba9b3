package upgrade

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testport"
)

// Each pattern captures one kind of name that scripts and dashboards depend on.
var (
	flagName    = regexp.MustCompile(`(?m)^ +((?:-\w, )?--[\w-]+)`)
	commandName = regexp.MustCompile(`(?m)^  ([a-z][\w-]*) +\S`)
	commandList = regexp.MustCompile(`(?s)Commands:\n(.*?)\n\n`)
	routeName   = regexp.MustCompile(`(?m)^ *([A-Z]+ +/\S*)`)
	metricLabel = regexp.MustCompile(`(?m)^(synod_\w+\{\w+)=`)
	jsonKey     = regexp.MustCompile(`"(\w+)":`)
	metricType  = regexp.MustCompile(`(?m)^# TYPE (libp2p_|.+)`) // libp2p's own vary with how dials race
)

func names(pattern *regexp.Regexp, text string) (found []string) {
	for _, match := range pattern.FindAllStringSubmatch(text, -1) {
		found = append(found, match[1])
	}
	return found
}

// missing returns the names that occur in before and not in after.
func missing(t *testing.T, pattern *regexp.Regexp, before, after string) []string {
	t.Helper()
	old, kept := names(pattern, before), names(pattern, after)
	require.NotEmpty(t, old, "%v matches nothing in %q", pattern, before)
	slices.Sort(old)
	return slices.DeleteFunc(slices.Compact(old), func(name string) bool { return slices.Contains(kept, name) })
}

// requireCommands compares the help of all of a program's commands, among which must be known.
func requireCommands(t *testing.T, program string, known ...string) {
	listed := func(help string) []string { return names(commandName, strings.Join(names(commandList, help), "\n")) }
	commands := [][]string{nil}
	for i := 0; i < len(commands); i++ {
		args := append(slices.Clone(commands[i]), "--help")
		before, after := run(t, released(program), args...), run(t, current(program), args...)
		require.Empty(t, missing(t, flagName, before, after), "flags of %v", commands[i])
		for _, name := range listed(before) {
			require.Contains(t, listed(after), name)
			commands = append(commands, append(slices.Clone(commands[i]), name))
		}
	}
	require.Contains(t, commands, known)
}

func TestCommandsAndFlagsRemain(t *testing.T) {
	needRelease(t)
	requireCommands(t, testnet, "tx", "send")
}

func answers(s *server, routes []string) map[string]string {
	all := map[string]string{}
	for _, route := range routes {
		all[route] = s.get(route)
	}
	return all
}

// A node of each version goes through the same run, since some keys and metrics appear only with use.
func TestRoutesKeysAndMetricsRemain(t *testing.T) {
	r := needRelease(t)
	forEach(t, "leaderschedule tendermint raft", func(t *testing.T, protocol string) {
		outputs := func(binary string) (json map[string]string, metrics []string) {
			w := newNetwork(t, protocol, r.staking)
			l, n := newLoad(w), w.nodes[0]
			w.start(binary, w.nodes...)
			l.advance(8)
			l.settle()
			json = answers(n, strings.Fields(r.routes))
			tx := "/tx/" + l.accepted[0].String()
			json["tx"], json["account"] = n.get(tx), n.get("/account/"+l.payee().String())
			if r.blocks {
				json["block with a transfer"] = n.get(fmt.Sprint("/block/", getJSON[api.Tx](n, tx).Block.Height))
			}
			for _, n := range w.nodes {
				metrics = append(metrics, n.get("/metrics"))
			}
			stop(syscall.SIGTERM, w.nodes...)
			json["up"] = run(t, binary, "up", "--consensus", protocol, "--nodes", "2", "--slot", "200ms", "--until-block", "2", "--base-port", "0", "--json")
			return json, metrics
		}
		before, oldMetrics := outputs(released(testnet))
		after, newMetrics := outputs(current(testnet))
		for name := range before {
			// Some keys are left out while their value is zero. One that is gone is missing from every run.
			for runs := 1; runs < 3 && len(missing(t, jsonKey, before[name], after[name])) > 0; runs++ {
				again, _ := outputs(current(testnet))
				after[name] += again[name]
			}
			require.Empty(t, missing(t, jsonKey, before[name], after[name]), "JSON keys of %s", name)
		}
		// A metric that only some of the old nodes have stems from a rare event.
		lost := map[string]int{}
		for _, old := range oldMetrics {
			for _, pattern := range []*regexp.Regexp{metricType, metricLabel} {
				for _, name := range missing(t, pattern, old, strings.Join(newMetrics, "")) {
					lost[name]++
					require.Less(t, lost[name], size, "metric %s is gone", name)
				}
			}
		}
	})
}

// keyPaths returns the path of every key in a decoded JSON value, with the value of each "name" and "type".
func keyPaths(prefix string, value any) (paths []string) {
	switch value := value.(type) {
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(value)) {
			paths = append(paths, keyPaths(prefix+" "+key, value[key])...)
		}
	case []any:
		for _, element := range value {
			paths = append(paths, keyPaths(prefix, element)...)
		}
	case string:
		if strings.HasSuffix(prefix, " name") || strings.HasSuffix(prefix, " type") {
			prefix += "=" + value
		}
	}
	return append(paths, prefix)
}

// The OpenAPI description has every route, parameter and key, also those that are usually left out.
func TestSchemasProofsAndCheckpointsRemain(t *testing.T) {
	if !needRelease(t).staking {
		t.Skip("the release has none of these")
	}
	w, checkpoint := newNetwork(t, "tendermint", true), filepath.Join(t.TempDir(), "checkpoint")
	l, n := newLoad(w), w.nodes[0]
	light := []string{"light", "bob", "--home", w.dir, "--consensus", w.protocol, "--node", n.url()}
	w.start(released(testnet), w.nodes...)
	w.bond()
	await(t, "the bond counts", func() bool { return w.bonded(n) })
	l.advance(2)
	l.settle()
	run(t, current(testnet), light...)
	schema, stored := keyPaths("", getJSON[any](n, "/openapi.json")), w.chain(n)
	require.Contains(t, schema, " paths /consensus get")
	l.advance(2)
	l.settle()
	run(t, released(testnet), "store", "checkpoint", "--node", n.url(), "--out", checkpoint)
	stop(syscall.SIGTERM, w.nodes...)

	for _, n := range w.nodes {
		home := filepath.Join(w.dir, n.name)
		require.NoError(t, os.RemoveAll(filepath.Join(home, "db")))
		run(t, current(testnet), "store", "restore", "--home", home, "--from", checkpoint, "--unsafe-allow-old")
	}
	w.start(current(testnet), w.nodes...)
	l.advance(2)
	w.requirePrefix(n, stored)
	run(t, released(testnet), light...)
	kept := keyPaths("", getJSON[any](n, "/openapi.json"))
	require.Empty(t, slices.DeleteFunc(schema, func(path string) bool { return slices.Contains(kept, path) }))
}

func TestKVInterfacesRemain(t *testing.T) {
	if needRelease(t).serviceProtocols == "" {
		t.Skip("the release's kv has no server")
	}
	requireCommands(t, "kv", "serve")
	require.Empty(t, missing(t, routeName, run(t, released("kv"), "serve", "--help"), run(t, current("kv"), "serve", "--help")))

	dir, port := t.TempDir(), testport.Reserve(t, 2)
	m := newServer(t, "kv", port)
	self := fmt.Sprint(strings.TrimSpace(run(t, released("kv"), "init", dir)), "@", testport.Address(port+1))
	outputs := func(binary, key string) map[string]string {
		m.start(binary, "serve", "--dir", dir, "--peers", self, "--http", m.address, "--timeout", "200ms")
		awaitAnswers(m)
		written, err := m.request("PUT", "/kv/"+key+"?if-revision=0&timeout=1m")
		require.NoError(t, err)
		all := answers(m, []string{"/kv/old", "/kv/old?stale=true", "/status", "/members"})
		all["PUT"] = written
		all["error"], err = m.request("GET", "/status?unknown=1")
		require.ErrorContains(t, err, "400")
		stop(syscall.SIGTERM, m)
		return all
	}
	before := outputs(released("kv"), "old")
	for name, after := range outputs(current("kv"), "new") {
		require.Empty(t, missing(t, jsonKey, before[name], after), "JSON keys of %s", name)
	}
}
