//go:build wide

package upgrade

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/suites/upgrade/breakstest"
	"github.com/synodkit/synod/internal/suites/upgrade/recordingtest"
	"github.com/synodkit/synod/internal/testnet/api"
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

// nameSet returns the distinct names in a text, which must have some.
func nameSet(t *testing.T, pattern *regexp.Regexp, text string) []string {
	t.Helper()
	found := names(pattern, text)
	require.NotEmpty(t, found, "%v matches nothing in %q", pattern, text)
	slices.Sort(found)
	return slices.Compact(found)
}

// missing returns the names that occur in before and not in after.
func missing(before, after []string) []string {
	return slices.DeleteFunc(slices.Clone(before), func(name string) bool { return slices.Contains(after, name) })
}

// requireKept checks that the newest release's names of a kind are still there, but for exactly those that
// the list of breaks has. It must get all names of the kind, or a line for another one would seem stale.
func requireKept(t *testing.T, kind string, before, after []string) {
	t.Helper()
	if *commit != newest { // an older release may have had names that the newest has removed
		return
	}
	require.NoError(t, breakstest.Load(t).CompareNames(kind, before, after))
}

// flatten writes each name behind its group, as in "/status height".
func flatten(groups map[string][]string) (all []string) {
	for _, group := range slices.Sorted(maps.Keys(groups)) {
		for _, name := range groups[group] {
			all = append(all, group+" "+name)
		}
	}
	return all
}

// keysOf returns the JSON keys of each answer.
func keysOf(t *testing.T, answers map[string]string) map[string][]string {
	keys := map[string][]string{}
	for name, answer := range answers {
		keys[name] = nameSet(t, jsonKey, answer)
	}
	return keys
}

// requireNames checks that list finds all of a released program's names in today's. known must be among them.
func requireNames(t *testing.T, program, known string, list func(path string) []string) {
	_, before := recordingtest.Written(t, source, 0, func(recordingtest.Site) []string { return list(released(program)) })
	require.Contains(t, before, known)
	requireKept(t, program, before, list(current(program)))
}

// commandLines returns a command and those below it, each alone and with each of its flags.
func commandLines(t *testing.T, binary, command string) []string {
	help := run(t, binary, strings.Fields(command+" --help")...)
	lines, flags := []string{command}, help
	if command == "" && !flagName.MatchString(help) {
		flags = rootFlags(t, binary)
	}
	for _, flag := range nameSet(t, flagName, flags) {
		lines = append(lines, command+" "+flag)
	}
	for _, name := range names(commandName, strings.Join(names(commandList, help), "\n")) {
		lines = append(lines, commandLines(t, binary, strings.TrimSpace(command+" "+name))...)
	}
	return lines
}

// rootFlags returns the flags that a program with a short help completes, in the form of a help text.
func rootFlags(t *testing.T, binary string) (help string) {
	for _, match := range completedFlag.FindAllStringSubmatch(run(t, binary, "__complete", "-"), -1) {
		long, short := match[1], match[2]
		if short != "" {
			short += ", "
		}
		help += "  " + short + long + "\n"
	}
	return help
}

// completedFlag matches a flag's line, and the next one if that has its short form.
var completedFlag = regexp.MustCompile(`(?m)^(--[\w-]+)\t.*(?:\n(-\w)\t)?`)

func requireCommands(t *testing.T, program, known string) {
	requireNames(t, program, known, func(binary string) []string { return commandLines(t, binary, "") })
}

func TestCommandsAndFlagsRemain(t *testing.T) {
	needNewest(t)
	requireCommands(t, testnet, "tx send")
}

func answers(s *server, routes []string) map[string]string {
	all := map[string]string{}
	for _, route := range routes {
		all[route] = s.get(route)
	}
	return all
}

// outputs are the names that a network has shown in one run.
type outputs struct {
	Keys    map[string][]string // of each answer
	Metrics map[string]int      // how many nodes have each
}

func outputsOf(t *testing.T, binary, protocol string) outputs {
	w := newNetwork(t, protocol)
	l, n := newLoad(w), w.nodes[0]
	w.start(binary, w.nodes...)
	l.advance(8)
	l.settle()
	json := answers(n, strings.Fields("/status /chain?from=1 /headers /validators /health /throughput /peers /ledger"))
	tx := "/tx/" + l.accepted[0].String()
	json["tx"], json["account"] = n.get(tx), n.get("/account/"+l.payee().String())
	json["block with a transfer"] = n.get(fmt.Sprint("/block/", getJSON[api.Tx](n, tx).Block.Height))
	const latest = "/block/latest"
	await(t, "the latest block has a transfer", func() bool { // an empty block lacks the keys of transfers
		l.submit(n)
		json[latest] += n.get(latest)
		return strings.Contains(json[latest], `"nonce":`)
	})
	metrics := map[string]int{}
	for _, n := range w.nodes {
		text := n.get("/metrics")
		for _, name := range append(nameSet(t, metricType, text), nameSet(t, metricLabel, text)...) {
			metrics[name]++
		}
	}
	stop(syscall.SIGTERM, w.nodes...)
	json["up"] = run(t, binary, "up", "--consensus", protocol, "--nodes", "2", "--slot", "200ms", "--until-block", "2", "--base-port", "0", "--json")
	return outputs{keysOf(t, json), metrics}
}

// A node of each version goes through the same run, since some keys and metrics appear only with use.
func TestRoutesKeysAndMetricsRemain(t *testing.T) {
	needNewest(t)
	const protocols = "leaderschedule tendermint raft"
	var mu sync.Mutex
	oldKeys, newKeys := map[string][]string{}, map[string][]string{} // by protocol
	oldMetrics, newMetrics := map[string][]string{}, map[string][]string{}
	t.Cleanup(func() { // after the parallel subtests
		if len(oldKeys) == len(strings.Fields(protocols)) { // a subtest may have failed, or only have recorded
			requireKept(t, "testnet keys", flatten(oldKeys), flatten(newKeys))
			requireKept(t, "metrics", flatten(oldMetrics), flatten(newMetrics))
		}
	})
	forEach(t, protocols, func(t *testing.T, protocol string) {
		_, before := recordingtest.Written(t, source, 0, func(recordingtest.Site) outputs {
			return outputsOf(t, released(testnet), protocol)
		})
		after := outputsOf(t, current(testnet), protocol)
		// Some keys are left out while their value is zero. One that is gone is missing from every run.
		seen := flatten(after.Keys)
		for runs := 1; runs < 3 && len(missing(flatten(before.Keys), seen)) > 0; runs++ {
			seen = append(seen, flatten(outputsOf(t, current(testnet), protocol).Keys)...)
		}
		// A metric that only some of the old nodes have stems from a rare event.
		maps.DeleteFunc(before.Metrics, func(_ string, nodes int) bool { return nodes < size })

		mu.Lock()
		defer mu.Unlock()
		oldKeys[protocol] = flatten(before.Keys)
		newKeys[protocol] = seen
		oldMetrics[protocol] = slices.Sorted(maps.Keys(before.Metrics))
		newMetrics[protocol] = slices.Sorted(maps.Keys(after.Metrics))
	})
}
