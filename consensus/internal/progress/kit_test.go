package progress

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/algorand"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/icc"
	"github.com/synodkit/synod/consensus/internal/ruletest"
	"github.com/synodkit/synod/consensus/jolteon"
	"github.com/synodkit/synod/consensus/modsmart"
	"github.com/synodkit/synod/consensus/smartbft"
	"github.com/synodkit/synod/consensus/snowman"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

func TestMain(m *testing.M) {
	long.CollectLess()
	registrytest.NoLeaks(m)
}

const (
	withVotes = "tendermint jolteon modsmart smartbft algorand icc"
	all       = withVotes + " snowman"
)

// each runs a test with the named protocols, or in the quick form with the first.
func each(t *testing.T, names string, test func(*testing.T, host.Protocol)) {
	protocols := map[string]host.Protocol{
		"tendermint": tendermint.Protocol(), "jolteon": jolteon.Protocol(), "modsmart": modsmart.Protocol(), "smartbft": smartbft.Protocol(),
		"algorand": algorand.Protocol(), "icc": icc.Spec().Protocol, "snowman": snowman.Protocol(),
	}
	list := strings.Fields(names)
	for _, name := range list[:long.Width(1, len(list))] {
		t.Run(name, func(t *testing.T) { test(t, protocols[name]) })
	}
}

// cluster is four replicas. A payload is its maker's number, whether it is bad, and a nonce.
type cluster struct {
	*assure.Network
	ctx context.Context

	// These are optional.
	weights   func(applied uint64) []consensus.Weight
	prepare   func(node int) (took time.Duration, bad bool)
	validate  func(node, maker int, bad bool) (took time.Duration, verdict error) // default: refuse the bad
	configure func(node int, c *host.Config)

	made   [4]int             // decided payloads, by maker
	faulty []consensus.Member // as node 0 was told
}

func (c *cluster) members(applied uint64) []consensus.Member {
	if c.weights == nil {
		return ruletest.Epoch(0, 1, 1, 1, 1).Members.Members()
	}
	return ruletest.Epoch(0, c.weights(applied)...).Members.Members()
}

func (c *cluster) run(t *testing.T, p host.Protocol, script func() error) {
	_, traits := p.Describe()
	setup := assure.Cluster{Protocol: p, Members: 4, Configure: func(node int, config *host.Config) {
		config.App, config.Members, config.Versions.Floor = app{config.App, c, node}, c.members(0), traits.Version
		if c.configure != nil {
			c.configure(node, config)
		}
	}}
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		return setup.Run(ctx, func(ctx context.Context, n *assure.Network) error {
			c.Network, c.ctx = n, ctx
			return script()
		})
	}).Err)
}

func (c *cluster) height() uint64 {
	return stm.Peek(c.ctx, func(tx *stm.Tx) uint64 { return c.Replica(tx, 0).Height(tx) })
}

var errBad = errors.New("a bad payload")

type app struct {
	consensus.App
	cluster *cluster
	node    int
}

func (a app) Prepare(ctx context.Context, _ uint64, _ int) ([]byte, error) {
	return a.PrepareOn(ctx, nil, 0)
}

func (a app) PrepareOn(ctx context.Context, _ [][]byte, _ int) ([]byte, error) {
	payload := []byte{byte(a.node), 0, byte(env.Rand(ctx).Uint32()), byte(env.Rand(ctx).Uint32())}
	if a.cluster.prepare == nil {
		return payload, nil
	}
	took, bad := a.cluster.prepare(a.node)
	if bad {
		payload[1] = 1
	}
	return payload, env.Sleep(ctx, took)
}

func (a app) Validate(ctx context.Context, _ uint64, payload []byte) error {
	return a.ValidateOn(ctx, nil, payload)
}

func (a app) ValidateOn(ctx context.Context, _ [][]byte, payload []byte) error {
	if a.cluster.validate != nil {
		took, verdict := a.cluster.validate(a.node, int(payload[0]), payload[1] == 1)
		return errors.Join(verdict, env.Sleep(ctx, took))
	}
	if payload[1] == 1 {
		return errBad
	}
	return nil
}

func (a app) Apply(ctx context.Context, d consensus.Decided) (consensus.Outcome, error) {
	if d.Payload[1] == 1 {
		return consensus.Outcome{}, errBad
	}
	c := a.cluster
	if a.node == 0 {
		c.made[d.Payload[0]]++
		c.faulty = append(c.faulty, d.Faulty...)
	}
	_, err := a.App.Apply(ctx, d)
	return consensus.Outcome{Members: a.cluster.members(d.Height)}, err
}
