//go:build wide

package upgrade

import (
	"flag"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/suites/upgrade/recordingtest"
	"github.com/synodkit/synod/registry/registrytest"
)

var (
	commit      = flag.String("release", "", "the release's commit")
	releasedDir = flag.String("released", "", "directory of the release's programs")
	currentDir  = flag.String("current", "", "directory of today's programs")
	source      = recordingtest.Flags(flag.CommandLine)
)

func TestMain(m *testing.M) {
	flag.Parse()
	if source.Record != "" { // recording keeps its ports reserved until the process ends
		m.Run()
		return
	}
	registrytest.NoLeaks(m)
}

func released(program string) string { return filepath.Join(*releasedDir, program) }
func current(program string) string  { return filepath.Join(*currentDir, program) }

// oldest returns the release's program, or today's if the release is only a recording.
func oldest(program string) string {
	if *releasedDir == "" {
		return current(program)
	}
	return released(program)
}

// release says what a release has. The lists are separated by spaces.
type release struct {
	protocols, shapes               string // all of the testnet's protocols, and one of each shape
	changed                         string // further protocols for rolling upgrades, whose behaviour has changed since
	serviceProtocols, serviceShapes string
	serviceStates                   string // the values of -state for testdata/counters
	serviceFormat                   uint64
	rules                           uint32 // the version of the consensus rules with which new networks begin
	versionedRules                  string // the protocols whose new networks run that version, if it is positive
	outdatedRules                   string // the protocols whose validators can ask for newer rules
	optionalRules                   string // the protocols that have version 3, which validators must ask for
	appVersion                      int    // the newest version with which cmd/synod can found its chain
	sparse                          bool   // see skipUnrecorded
	staking                         bool
	batches                         bool // nodes serve POST /txs
	blocks                          bool // nodes serve GET /block/{height}
	quiet                           bool // init takes --empty-interval
	savesDeployments                bool // a backup holds the network's Compose or Kubernetes file
	nodeFlags                       string
	routes                          string // that answer in JSON and need no hash or address
}

var releases = map[string]release{
	"0b917c6": {
		protocols: "leaderschedule tendermint raft",
		shapes:    "leaderschedule tendermint raft",
		routes:    "/status /chain?from=1",
	},
	"b2de3a6": {
		protocols: `gasper praos grandpa grandpa-praos grandpa-leaderschedule leaderschedule tendermint raft jolteon
			zab kraft modsmart smartbft algorand icc snowman mysticeti bullshark`,
		shapes:           "gasper praos grandpa tendermint jolteon mysticeti raft zab",
		serviceProtocols: "raft zab kraft tendermint jolteon modsmart smartbft algorand icc snowman mysticeti bullshark",
		serviceShapes:    "raft modsmart jolteon mysticeti",
		serviceStates:    "memory disk",
		serviceFormat:    1,
		outdatedRules:    "tendermint jolteon modsmart smartbft icc algorand snowman mysticeti grandpa",
		staking:          true,
		batches:          true,
		blocks:           true,
		nodeFlags:        "--snapshot-every 5 --join=false",
		routes:           "/status /chain?from=1 /headers /validators /health /throughput /peers",
	},
	"337887f8": {
		protocols: `gasper praos grandpa grandpa-praos grandpa-leaderschedule leaderschedule tendermint raft jolteon
			zab kraft modsmart smartbft algorand icc snowman mysticeti bullshark`,
		shapes:           "gasper praos grandpa tendermint jolteon mysticeti raft zab",
		serviceProtocols: "raft zab kraft tendermint jolteon modsmart smartbft algorand icc snowman mysticeti bullshark",
		serviceShapes:    "raft modsmart jolteon mysticeti",
		serviceStates:    "versioned disk",
		serviceFormat:    2,
		outdatedRules:    "tendermint jolteon modsmart smartbft icc algorand snowman mysticeti gasper grandpa",
		rules:            1,
		versionedRules:   "gasper tendermint jolteon modsmart smartbft algorand icc snowman mysticeti bullshark",
		staking:          true,
		batches:          true,
		blocks:           true,
		nodeFlags:        "--snapshot-every 5 --join=false",
		routes:           "/status /chain?from=1 /headers /validators /health /throughput /peers /ledger /block/latest",
	},
	"da316af1": {
		protocols: `gasper praos grandpa grandpa-praos grandpa-leaderschedule leaderschedule tendermint raft jolteon
			zab kraft modsmart smartbft algorand icc snowman mysticeti bullshark`,
		shapes:           "gasper praos grandpa tendermint jolteon mysticeti raft zab",
		serviceProtocols: "raft zab kraft tendermint jolteon modsmart smartbft algorand icc snowman mysticeti bullshark",
		serviceShapes:    "raft modsmart jolteon mysticeti",
		serviceStates:    "retained disk",
		serviceFormat:    3,
		outdatedRules:    "mysticeti bullshark",
		sparse:           true,
		rules:            2,
		versionedRules:   "gasper grandpa tendermint jolteon modsmart smartbft algorand icc snowman mysticeti bullshark",
		staking:          true,
		batches:          true,
		blocks:           true,
		nodeFlags:        "--snapshot-every 5 --join=false",
		routes:           "/status /chain?from=1 /headers /validators /health /throughput /peers /ledger /block/latest",
	},
	"ff7d22a5": {
		protocols: `gasper praos grandpa grandpa-praos grandpa-leaderschedule leaderschedule tendermint raft jolteon
			zab kraft modsmart smartbft algorand icc snowman mysticeti bullshark`,
		shapes:           "gasper praos grandpa tendermint jolteon mysticeti raft zab",
		serviceProtocols: "raft zab kraft tendermint jolteon modsmart smartbft algorand icc snowman mysticeti bullshark",
		serviceShapes:    "raft modsmart jolteon mysticeti",
		serviceStates:    "retained disk",
		serviceFormat:    3,
		changed:          "modsmart smartbft icc snowman",
		optionalRules:    "mysticeti bullshark",
		appVersion:       1,
		sparse:           true,
		rules:            2,
		versionedRules:   "gasper grandpa tendermint jolteon modsmart smartbft algorand icc snowman mysticeti bullshark",
		staking:          true,
		batches:          true,
		blocks:           true,
		nodeFlags:        "--snapshot-every 5 --join=false",
		routes:           "/status /chain?from=1 /headers /validators /health /throughput /peers /ledger /block/latest",
	},
	"6b985ad2": {
		protocols: `gasper praos grandpa grandpa-praos grandpa-leaderschedule leaderschedule tendermint raft jolteon
			zab kraft modsmart smartbft algorand icc snowman mysticeti bullshark`,
		shapes:           "gasper praos grandpa tendermint jolteon mysticeti raft zab",
		serviceProtocols: "raft zab kraft tendermint jolteon modsmart smartbft algorand icc snowman mysticeti bullshark",
		serviceShapes:    "raft modsmart jolteon mysticeti",
		serviceStates:    "retained disk",
		serviceFormat:    3,
		optionalRules:    "mysticeti bullshark",
		appVersion:       1,
		sparse:           true,
		rules:            2,
		versionedRules:   "gasper grandpa tendermint jolteon modsmart smartbft algorand icc snowman mysticeti bullshark",
		staking:          true,
		batches:          true,
		blocks:           true,
		nodeFlags:        "--snapshot-every 5 --join=false",
		routes:           "/status /chain?from=1 /headers /validators /health /throughput /peers /ledger /block/latest",
	},
	"a97db00b": {
		protocols: `gasper praos grandpa grandpa-praos grandpa-leaderschedule leaderschedule tendermint raft jolteon
			zab kraft modsmart smartbft algorand icc snowman mysticeti bullshark`,
		shapes:           "gasper praos grandpa tendermint jolteon mysticeti raft zab",
		serviceProtocols: "raft zab kraft tendermint jolteon modsmart smartbft algorand icc snowman mysticeti bullshark",
		serviceShapes:    "raft modsmart jolteon mysticeti",
		serviceStates:    "retained disk",
		serviceFormat:    3,
		optionalRules:    "mysticeti bullshark",
		appVersion:       1,
		sparse:           true,
		rules:            2,
		versionedRules:   "gasper grandpa tendermint jolteon modsmart smartbft algorand icc snowman mysticeti bullshark",
		staking:          true,
		batches:          true,
		blocks:           true,
		quiet:            true,
		savesDeployments: true,
		nodeFlags:        "--snapshot-every 5 --join=false",
		routes:           "/status /chain?from=1 /headers /validators /health /throughput /peers /ledger /block/latest",
	},
}

// needRelease returns the release under test, and lets the test run beside others.
func needRelease(t *testing.T) release {
	if *commit == "" {
		t.Skip("needs the programs of a release: run bash .ci/compat")
	}
	require.Contains(t, releases, *commit)
	t.Parallel()
	return releases[*commit]
}

// needPrograms is needRelease for a test in which both versions run together, so that it has no recording.
func needPrograms(t *testing.T) release {
	r := needRelease(t)
	if *releasedDir == "" || source.Record != "" || testing.Short() {
		t.Skip("needs the programs of both trees, without -short: run bash .ci/compat live")
	}
	return r
}

// runsAllVariants reports whether the release runs live in full. With -short, it writes only what its
// recordings would hold, and that is checked as they would be.
func runsAllVariants() bool { return source.Live() && !testing.Short() }

// skipUnrecorded skips a variant that runs live, but that a sparse release leaves out of its recordings to keep them small.
func (r release) skipUnrecorded(t *testing.T) {
	if r.sparse && !runsAllVariants() {
		t.Skip("this variant has no recording")
	}
}

func listed(list, word string) bool { return slices.Contains(strings.Fields(list), word) }

// forEach runs a parallel subtest for each word of a list.
func forEach(t *testing.T, list string, test func(t *testing.T, word string)) {
	for word := range strings.FieldsSeq(list) {
		t.Run(word, func(t *testing.T) {
			t.Parallel()
			test(t, word)
		})
	}
}
