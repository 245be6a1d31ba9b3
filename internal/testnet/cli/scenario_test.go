package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/internal/testnet/cointest"
)

const scenarios = "../../../examples/testnet/scenarios/"

func scenarioFile(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "s.yaml")
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func TestOneScenarioRunsEverywhere(t *testing.T) {
	long.SkipUnlessWide(t)
	t.Parallel()
	for _, mode := range []string{"--simulate", "--processes", "--processes=false"}[:long.N(2, 3)] {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			s := decoded[summary](t, lastLine(mustRun(t, "scenario", scenarios+"quorum.yaml", "--json", mode)))
			require.Equal(t, []int{2, 1}, []int{s.Restarts, s.Partitions})
		})
	}
}

func TestSimulationDependsOnTheSeedAlone(t *testing.T) {
	run := func(seed string) string {
		return mustRun(t, "scenario", scenarios+"fork.yaml", "--simulate", "--json", "--seed", seed)
	}
	trace := regexp.MustCompile(`trace \w+`)
	first := run("1")
	require.Equal(t, first, run("1"))
	require.NotEqual(t, trace.FindString(first), trace.FindString(run("2")))
}

func TestEveryProtocolExplainsAStall(t *testing.T) {
	t.Parallel()
	for _, protocol := range cointest.App().Protocols {
		if !long.Slow.Runs(protocol.Name, "tendermint", "praos") {
			continue
		}
		t.Run(protocol.Name, func(t *testing.T) {
			steps := `{kill: [2, 3]}, {expect: {stall: "no quorum at height 3,", nodes: 0}}, {expect: {stall: "node2, node3", nodes: 0}}`
			if protocol.Traits.Forks {
				steps = `{kill: [0, 1, 2, 3]}, {expect: {stall: "no peer is connected"}}`
			}
			file := scenarioFile(t, "{nodes: 4, full-nodes: 1, steps: [{expect: {height: 2}}, "+steps+"]}")
			require.Regexp(t, `\nnode\d: no `, mustRun(t, "scenario", file, "--simulate", "--consensus", protocol.Name))
		})
	}
}

func TestANodeReturnsAfterItsPeersHavePruned(t *testing.T) {
	t.Parallel()
	file := scenarioFile(t, `{nodes: 3, slot: 50ms, retain: 8, depth: 4, snapshot-every: 4, steps: [{expect: {height: 6}}, {kill: node2},
		{expect: {blocks: 40}}, {restart: node2}, {expect: {blocks: 2}}, {expect: {agree: true}}]}`)
	for _, mode := range []string{"--simulate", "--processes"} {
		if !long.Runs(mode, "--simulate") {
			continue
		}
		mustRun(t, "scenario", file, "--consensus", "raft", mode)
	}
}

func TestEveryExpectationCanFail(t *testing.T) {
	for condition, before := range map[string]string{
		"blocks: 1, nodes: 0":  "{pause: 0}",
		"height: 2":            "{fail: {nodes: [0, 1], point: store.stall}}",
		"transactions: 1":      "{fail: {nodes: [0, 1], point: tx.submit}}, {load: 2}",
		"agree: true":          "{partition: 0}, {wait: 3s}",
		"final: 1":             "heal",
		"stake: 2, nodes: 0":   "heal",
		"stake: 0, nodes: 0":   "heal",
		"health: ready":        "{kill: 1}, {wait: 1s}",
		"health: forked":       "heal",
		"fork: true":           "heal",
		"halt: 2s":             "heal",
		"stall: block":         "heal",
		"down: true, nodes: 1": "{fail: {nodes: 1, point: tx.submit}}, {clear: 1}",
	} {
		file := scenarioFile(t, "{nodes: 2, steps: ["+before+",\n {expect: {within: 4s, "+condition+"}}]}")
		name, _, _ := strings.Cut(condition, ":")
		mustFail(t, file+": line 2: expect: "+name, "scenario", file, "--simulate")
	}
}

func TestAPauseIsNoHalt(t *testing.T) {
	file := scenarioFile(t, "{consensus: tendermint, nodes: 4, steps: [kill: 3, expect: {halt: 2s, within: 12s}]}")
	mustFail(t, "halt 2s did not hold", "scenario", file, "--simulate")
}

func TestStakeMovesToAnAddedNode(t *testing.T) {
	long.SkipUnlessWide(t)
	for _, mode := range []string{"--simulate", "--processes"}[:long.N(1, 2)] {
		mustRun(t, "scenario", scenarios+"stake.yaml", mode)
	}
	out := mustRun(t, "scenario", scenarios+"stake.yaml", "--simulate", "--consensus", "grandpa")
	require.Contains(t, out, "no votes from")
	require.NotContains(t, out, "a rule that takes")
}

func TestSimulatedFaultsTakeEffect(t *testing.T) {
	file := func(steps string) string {
		return scenarioFile(t, "{consensus: tendermint, nodes: 4, steps: [expect: {blocks: 1}, "+steps+"]}")
	}
	const quick = "expect: {blocks: 4, within: 6s}"
	mustRun(t, "scenario", file("delay: 1s, loss: 60%, delay: 0s, loss: 0, "+quick), "--simulate")
	mustFail(t, "blocks 4 did not hold", "scenario", file("delay: 1s, "+quick), "--simulate")
	mustFail(t, "blocks 4 did not hold", "scenario", file("loss: 60%, "+quick), "--simulate")
	mustRun(t, "scenario", file("clock: {node: 1, skew: -5s}, expect: {health: wrong_clock, node: 1}"), "--simulate")
	mustFail(t, "delay: needs --simulate", "scenario", file("delay: 1s"))
}

func TestScenarioMistakesNameLineAndField(t *testing.T) {
	for text, want := range map[string]string{
		"":                                              "line 1: the file is empty",
		"nodes: 2":                                      "line 1: scenario: want a list of steps",
		"steps: [heal]\nnods: 2":                        "line 2: nods: unknown field",
		"steps: [heal]\nnodes: 99":                      "line 2: nodes: 99: want 1 to 50",
		"steps: [heal]\nslot: 5":                        `line 2: slot: "5": want a duration of up to 292 years with its unit`,
		"steps: [heal]\nconsensus: paxos":               `line 2: consensus: "paxos": want leaderschedule`,
		"steps: [heal]\nsteps: [heal]":                  "line 2: steps: given twice",
		"steps: [heal]\n---\nnodes: 2":                  "line 2: a second document",
		"steps:\n- heal\n- kill: node5":                 `line 3: kill: "node5": want node0 to node4`,
		"steps:\n- wait: 5":                             `line 2: wait: "5": want a duration with a unit`,
		"steps:\n- kill: 1\n  wait: 1s":                 "line 2: steps: 2 actions in one step",
		"steps:\n- heal\n\t- wait: 1s":                  "line 3: \"\\t- wait: 1s\": indent with spaces",
		"steps:\n-\u00a0wait:\u00a05":                   `line 2: "-\u00a0wait:\u00a05"`,
		"steps:\n  - heal\n  - heal\n - heal":           "line 4: ",
		"steps:\n- add: node5":                          `line 2: add: "node5": want node0 to node4 (the setting full-nodes`,
		"steps:\n- loss: 0.1":                           `line 2: loss: "0.1": want a percentage`,
		"steps:\n- clock: {node: 1}":                    "line 2: clock: want nodes and skew",
		"steps:\n- tx: {bond: {from: bob}}":             "line 2: bond: amount is missing",
		"steps:\n- tx: {bond: {from: eve, amount: 1}}":  `line 2: tx: from is "eve"`,
		"steps:\n- kill: &a [*a]":                       "line 2: kill: ",
		"steps:\n- partition: [[1], [1]]":               "line 2: partition: node1 is in two groups",
		"steps:\n- expect: {agree: false}":              `line 2: agree: "false": want true`,
		"steps:\n- fail:\n    node: 1\n    point: disk": `line 4: point: "disk": want one of store.write`,
		"nodes: 1\nsteps:\n- resume: 0":                 "line 3: resume: cannot resume node0: it is running",
	} {
		file := scenarioFile(t, text)
		mustFail(t, file+": "+want, "scenario", file, "--simulate")
	}
}
