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
	serviceProtocols, serviceShapes string
	serviceStates                   string // the values of -state for testdata/counters
	serviceFormat                   uint64
	rules                           uint32 // the version of the consensus rules with which new networks begin
	versionedRules                  string // the protocols whose new networks run that version, if it is positive
	outdatedRules                   string // the protocols whose stored networks are taken to newer rules
	optionalRules                   string // the protocols whose validators must ask for version 3 on an older network
	foundsRules3                    string // the protocols whose new networks run version 3 in place of rules
	appVersion                      int    // the newest version with which cmd/synod can found its chain
	sparse                          bool   // see skipUnrecorded
	staking                         bool
	quiet                           bool // init takes --empty-interval
	savesDeployments                bool // a backup holds the network's Compose or Kubernetes file
	modules                         bool // examples/pow is recorded
	receipts                        bool // a pool stores receipts
	openPayments                    bool // tx records a payment without a name
	lightTrust                      bool // light saves the validators that it has verified
	founders                        bool // a service waits for all founders, and a restore raises its index
	logEras                         bool // the restore of a log begins an era
	attachments                     bool // examples/rollup is recorded
	namedAttachments                bool // they have routes below their names, options and accounts
	guards                          bool // a store has SYNOD.end, and a generation file beside it by default
	bftchain                        bool
	history                         bool
	dashboardSecret                 bool
	lateStart                       bool // a node stores that it has started after its trust period
	lowestVersion                   bool // a founder of a service stores the lowest version among the founders
	nodeFlags                       string
}

// firstRules returns the version of the consensus rules with which the release begins a network.
func (r release) firstRules(protocol string) uint32 {
	if listed(r.foundsRules3, protocol) {
		return 3
	}
	return r.rules
}

// newest is the only release whose programs, and whose nodes beside today's, must keep working.
const newest = "a7fc4bac"

var releases = describeReleases()

// describeReleases gives each release by its differences from the one before it.
func describeReleases() map[string]release {
	all := map[string]release{}

	r := release{protocols: "leaderschedule tendermint raft", shapes: "leaderschedule tendermint raft"}
	all["0b917c6"] = r

	r.protocols = `gasper praos grandpa grandpa-praos grandpa-leaderschedule leaderschedule tendermint raft jolteon
		zab kraft modsmart smartbft algorand icc snowman mysticeti bullshark`
	r.shapes = "gasper praos grandpa tendermint jolteon mysticeti raft zab"
	r.serviceProtocols = "raft zab kraft tendermint jolteon modsmart smartbft algorand icc snowman mysticeti bullshark"
	r.serviceShapes = "raft modsmart jolteon mysticeti"
	r.serviceStates = "memory disk"
	r.serviceFormat = 1
	r.outdatedRules = "tendermint jolteon modsmart smartbft icc algorand snowman mysticeti grandpa"
	r.staking = true
	r.nodeFlags = "--snapshot-every 5 --join=false"
	all["b2de3a6"] = r

	r.serviceStates = "versioned disk"
	r.serviceFormat = 2
	r.rules = 1
	r.versionedRules = "gasper tendermint jolteon modsmart smartbft algorand icc snowman mysticeti bullshark"
	r.outdatedRules += " gasper"
	all["337887f8"] = r

	r.serviceStates = "retained disk"
	r.serviceFormat = 3
	r.rules = 2
	r.versionedRules += " grandpa"
	r.outdatedRules = "mysticeti bullshark"
	r.sparse = true
	all["da316af1"] = r

	r.outdatedRules = ""
	r.optionalRules = "mysticeti bullshark"
	r.appVersion = 1
	all["ff7d22a5"] = r
	all["6b985ad2"] = r

	r.quiet = true
	r.savesDeployments = true
	r.modules = true
	all["a97db00b"] = r

	r.outdatedRules = "gasper mysticeti bullshark"
	all["ebed86d8"] = r

	r.outdatedRules = ""
	r.optionalRules = "gasper"
	r.foundsRules3 = "gasper mysticeti bullshark"
	r.appVersion = 2
	r.receipts = true
	r.openPayments = true
	r.lightTrust = true
	r.founders = true
	r.logEras = true
	r.attachments = true
	all["583c9f43"] = r

	r.optionalRules = ""
	r.namedAttachments = true
	r.guards = true
	r.bftchain = true
	r.history = true
	r.dashboardSecret = true
	r.lateStart = true
	r.lowestVersion = true
	all[newest] = r
	return all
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

// needNewest is needRelease for a test of what programs and scripts rely on.
func needNewest(t *testing.T) release {
	r := needRelease(t)
	if *commit != newest {
		t.Skip("only the programs of the newest release must keep working")
	}
	return r
}

// needPrograms is needRelease for a test in which both versions run together, so that it has no recording.
func needPrograms(t *testing.T) release {
	r := needNewest(t)
	if !source.Live() {
		t.Skip("needs the programs of both trees: run bash .ci/compat live")
	}
	return r
}

// skipUnrecorded skips a variant that runs live, but that a sparse release leaves out of its recordings to keep them small.
func (r release) skipUnrecorded(t *testing.T) {
	if r.sparse && !source.Live() {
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
