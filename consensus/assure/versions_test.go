package assure

import (
	"cmp"
	"context"
	"reflect"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/smartbft"
	"github.com/synodkit/synod/consensus/snowman"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

// rollout is a network whose operators restart nodes with other versions.
type rollout struct {
	*require.Assertions
	network  *Network
	versions [5]host.VersionConfig
	voteFrom uint64
	unasked  bool // the protocol keeps its Traits.ReadyFor
}

// onRequest returns a protocol whose versions are all new in this release, so that operators must ask for them.
func onRequest(p host.Protocol) host.Protocol {
	family := reflect.New(reflect.TypeOf(p)).Elem()
	family.Set(reflect.ValueOf(p))
	family.FieldByName("Traits").FieldByName("ReadyFor").SetUint(0)
	return family.Interface().(host.Protocol)
}

func oldNetwork(t *testing.T) *rollout {
	r := &rollout{Assertions: require.New(t)}
	for node := range r.versions {
		r.versions[node].Ceiling = new(uint32)
	}
	return r
}

func (r *rollout) configure(node int, c *host.Config) { c.Versions = r.versions[node] }

func (r *rollout) restart(ctx context.Context, v host.VersionConfig, nodes ...int) {
	for _, node := range nodes {
		r.versions[node] = v
		r.NoError(r.network.Stop(ctx, node))
		r.NoError(r.network.Start(ctx, node))
	}
	r.NoError(env.Sleep(ctx, 2*timeout))
}

func (r *rollout) rules(ctx context.Context, node int) *host.VersionStatus {
	s, err := stm.Query(ctx, func(tx *stm.Tx) host.Status { return r.network.Replica(tx, node).Status(tx) })
	r.NoError(err)
	return s.Rules
}

func (r *rollout) runIdle(test func(context.Context)) error {
	c := Cluster{Protocol: smartbft.Protocol(), Members: 4, Spares: 1, Configure: func(node int, c *host.Config) {
		c.VoteFrom = r.voteFrom
		c.Versions, c.Work, c.Empty = r.versions[node], func(*stm.Tx) bool { return false }, -1
	}}
	if !r.unasked {
		c.Protocol = onRequest(c.Protocol)
	}
	return sim.Run(1, func(ctx context.Context) error {
		return c.Run(ctx, func(ctx context.Context, n *Network) error {
			r.network = n
			r.restart(ctx, host.VersionConfig{})
			test(ctx)
			return nil
		})
	}).Err
}

func TestNewNetworkRunsTheNewestVersion(t *testing.T) {
	r := &rollout{Assertions: require.New(t)}
	r.versions[3].Ceiling = new(uint32)
	r.NoError(r.runIdle(func(ctx context.Context) {
		for _, node := range []int{0, 1, 2, 4} {
			r.Equal(&host.VersionStatus{Running: 2, Ready: 2, Supported: 2, Seen: 2}, r.rules(ctx, node))
		}
		r.Contains(r.rules(ctx, 3).Advice(), "raise its ceiling")

		r.NoError(r.network.Stop(ctx))
		r.restart(ctx, host.VersionConfig{}, 0, 3)
		r.EqualValues(2, r.rules(ctx, 0).Running, "it is stored")
		r.EqualValues(2, r.rules(ctx, 3).Running, "so are the statements of the quorum")
	}))
}

func TestOnlyAWitnessOfRunningMembersIsFollowed(t *testing.T) {
	r := oldNetwork(t)
	r.NoError(r.runIdle(func(ctx context.Context) {
		r.restart(ctx, host.VersionConfig{}, 3)
		r.restart(ctx, host.VersionConfig{Floor: 2}, 0)
		r.Zero(r.rules(ctx, 3).Running, "one member may lie")
		r.restart(ctx, host.VersionConfig{Floor: 2}, 1)
		r.EqualValues(2, r.rules(ctx, 3).Running, "two cannot")
	}))
}

func TestFoundersReportAMemberWithOlderRules(t *testing.T) {
	r := &rollout{Assertions: require.New(t)}
	r.versions[3].Ceiling = new(uint32(1))
	r.NoError(r.runIdle(func(ctx context.Context) {
		r.Equal([]int{3}, r.rules(ctx, 0).Outdated)
		r.Contains(r.rules(ctx, 0).Advice(), "--rules-ceiling 1")
	}))
}

func TestOldNetworkSwitchesAtTheThirdOfFourRestarts(t *testing.T) {
	r := oldNetwork(t)
	r.unasked = true
	r.NoError(r.runIdle(func(ctx context.Context) {
		r.restart(ctx, host.VersionConfig{}, 0, 1, 4)
		r.Equal(&host.VersionStatus{Ready: 2, Supported: 2, Unsupported: []int{2, 3}, Silent: []int{2, 3}, Unready: []int{2, 3}}, r.rules(ctx, 4))
		r.restart(ctx, host.VersionConfig{}, 2)
		for _, node := range []int{0, 1, 2, 4} {
			r.EqualValues(2, r.rules(ctx, node).Running)
		}
		r.Zero(r.rules(ctx, 3).Running, "its ceiling holds")
	}))
}

func TestVersionBeyondReadyForWaitsUntilAQuorumAsks(t *testing.T) {
	r := oldNetwork(t)
	r.NoError(r.runIdle(func(ctx context.Context) {
		r.restart(ctx, host.VersionConfig{}, 0, 1, 2, 4)
		r.Equal([]int{3}, r.rules(ctx, 4).Unsupported)
		r.Equal([]int{3}, r.rules(ctx, 4).Silent)
		r.restart(ctx, host.VersionConfig{}, 3)
		r.Contains(r.rules(ctx, 4).Advice(), "all members support rule version 2")
		r.restart(ctx, host.VersionConfig{Ready: 2}, 0, 1, 4)
		r.Equal(&host.VersionStatus{Ready: 2, Supported: 2, Unready: []int{2, 3}}, r.rules(ctx, 4))
		r.restart(ctx, host.VersionConfig{Ready: 2}, 2)
		for node := range r.versions {
			r.EqualValues(2, r.rules(ctx, node).Running, "without any decision")
		}
	}))
}

func TestImpossibleVersionsAreRefused(t *testing.T) {
	for want, v := range map[string]host.VersionConfig{
		"the newest of smartbft is 2":         {Ready: 3},
		"the ceiling is 0":                    {Floor: 1, Ceiling: new(uint32)},
		"the store has switched to version 2": {Ceiling: new(uint32)},
	} {
		r := &rollout{Assertions: require.New(t)}
		err := r.runIdle(func(ctx context.Context) {
			r.versions[0] = v
			r.NoError(r.network.Stop(ctx, 0))
			if r.network.Start(ctx, 0) == nil {
				_ = env.Sleep(ctx, timeout) // the failure ends it
			}
		})
		r.ErrorIs(err, host.ErrConfig)
		r.ErrorContains(err, want)
	}
}

// Stake moves in every block, a validator is dead, and the others restart at random moments. The
// network begins with version 0 or 1.
func TestRunningNetworkSwitches(t *testing.T) {
	forProtocols(t, func(t *testing.T, p host.Protocol) {
		for seed := range long.Seeds(2, 500) {
			r, w := oldNetwork(t), &stakeWorld{online: []consensus.Weight{100, 200, 250, 300}, offline: []consensus.Weight{20}}
			_, traits := p.Describe()
			for node := range r.versions {
				r.versions[node].Ceiling = new(uint32(seed % 2))
			}
			r.NoError(sim.Run(seed, func(ctx context.Context) error {
				return w.run(ctx, Suite{Protocol: p, Configure: r.configure}, func(ctx context.Context, n *Network) error {
					r.network = n
					for _, node := range env.Rand(ctx).Perm(4) {
						r.versions[node] = host.VersionConfig{}
						r.NoError(env.Sleep(ctx, timeout/10+time.Duration(env.Rand(ctx).Int64N(int64(2*timeout)))))
						r.NoError(n.Stop(ctx, node))
						r.NoError(n.Start(ctx, node))
					}
					r.NoError(n.Reach(ctx, uint64(len(w.makers)+10)), "seed %d", seed)
					for node := range w.online {
						r.Empty(r.rules(ctx, node).Advice(), "seed %d", seed)
						r.Equal(traits.Version, r.rules(ctx, node).Running, "seed %d", seed)
					}
					return nil
				})
			}).Err, "seed %d", seed)
		}
	}, weightedProtocols()...)
}

// One member builds no body under version 2. Its bodies lose their rounds, so the epochs
// become strict at once, and at the same height on all nodes.
func TestLeaderCannotPostponeStrictEpochs(t *testing.T) {
	p := tendermint.Protocol()
	epochs := map[uint64]host.Epoch{}
	p.Table = observingEpochs(p.Table, func(e host.Epoch) {
		if known, ok := epochs[e.Applied]; ok {
			require.Equal(t, known.Strict, e.Strict)
			require.Equal(t, known.Rotation.Priorities(), e.Rotation.Priorities())
		}
		epochs[e.Applied] = e
	})
	for old := range 4 {
		clear(epochs)
		w := &stakeWorld{online: []consensus.Weight{1000, 1000, 1000, 1000}}
		configure := func(node int, c *host.Config) {
			c.Versions.Floor = 2
			if node == old {
				c.Versions = host.VersionConfig{Floor: 1, Ceiling: new(uint32(1))}
			}
		}
		require.NoError(t, sim.Run(1, func(ctx context.Context) error {
			return w.run(ctx, Suite{Protocol: p, Configure: configure}, func(ctx context.Context, n *Network) error {
				return cmp.Or(n.Reach(ctx, 4), n.Stop(ctx, 0), n.Start(ctx, 0), n.Reach(ctx, uint64(len(w.makers)+4)))
			})
		}).Err)
		require.Greater(t, len(epochs), 3)
		for _, e := range epochs {
			require.Equal(t, e.Number >= 2, e.Strict, "epoch %d", e.Number)
		}
	}
}

func TestOneLeaderCannotBeginStrictEpochs(t *testing.T) {
	p := tendermint.Protocol()
	p.Table = observingEpochs(p.Table, func(e host.Epoch) { require.False(t, e.Strict) })
	p.Traits.ReadyFor = 0
	w := &stakeWorld{online: []consensus.Weight{1000, 1000, 1000, 1000}}
	configure := func(node int, c *host.Config) {
		c.VoteFrom = 1 // so that it founds no network
		c.Versions.Floor = 1
		if node == 0 {
			c.Versions.Floor = 2
		}
	}
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		return w.run(ctx, Suite{Protocol: p, Configure: configure}, func(ctx context.Context, n *Network) error { return n.Reach(ctx, 10) })
	}).Err)
}

func observingEpochs[T any](table func(host.Epoch) T, observe func(host.Epoch)) func(host.Epoch) T {
	return func(e host.Epoch) T {
		observe(e)
		return table(e)
	}
}

func TestEmptyStoresDoNotSwitchAnOldNetwork(t *testing.T) {
	r := &rollout{Assertions: require.New(t), voteFrom: 1}
	r.NoError(r.runIdle(func(ctx context.Context) {
		r.Equal([]int{0, 1, 2, 3}, r.rules(ctx, 0).Unready)
	}))
	r.voteFrom, r.versions[0].Ceiling, r.versions[1].Ceiling = 0, new(uint32), new(uint32)
	r.NoError(r.runIdle(func(ctx context.Context) { r.Zero(r.rules(ctx, 4).Ready, "it is none of the first members") }))
}

// Two members ask from the start, and each other one when it returns from a crash.
func TestSwitchDuringFaults(t *testing.T) {
	protocols := weightedProtocols()
	if !long.On() {
		protocols = []host.Protocol{smartbft.Protocol()}
	}
	forProtocols(t, func(t *testing.T, p host.Protocol) {
		_, traits := p.Describe()
		for seed := range long.Seeds(1, 1000) {
			asks := map[int]bool{0: true, 1: true}
			runs := Suite{Protocol: onRequest(p), PollBytes: snowman.Spec().PollBytes, Configure: func(node int, c *host.Config) {
				c.VoteFrom = max(c.VoteFrom, 1)
				if asks[node] { // with VoteFrom, it does not found a network
					c.Versions.Ready = traits.Version
				}
				asks[node] = true
			}}.Networks()
			require.NoError(t, runs[[]string{"weights", "everything"}[seed%2]](seed).Err, "seed %d", seed)
		}
	}, protocols...)
}

// reweighing gives the members other weights at a height.
type reweighing struct {
	consensus.App
	height  uint64
	members []consensus.Member
}

func (a reweighing) Apply(ctx context.Context, d consensus.Decided) (consensus.Outcome, error) {
	out, err := a.App.Apply(ctx, d)
	if d.Height == a.height {
		out.Members = a.members
	}
	return out, err
}

// Members 0 and 1 were a quorum at first, and have half of the weight when they ask.
func TestCatchingUpDoesNotSwitchByOldWeights(t *testing.T) {
	r := &rollout{Assertions: require.New(t)}
	weighing := func(first consensus.Weight) []consensus.Member {
		return []consensus.Member{{ID: ID(0), Weight: first}, {ID: ID(1), Weight: first}, {ID: ID(2), Weight: 1}, {ID: ID(3), Weight: 1}}
	}
	c := Cluster{Protocol: onRequest(smartbft.Protocol()), Members: 4, Spares: 1, Latency: timeout / 10, Configure: func(node int, c *host.Config) {
		c.Versions, c.VoteFrom, c.Members, c.App = r.versions[node], 1, weighing(10), reweighing{c.App, 10, weighing(1)}
	}}
	r.NoError(sim.Run(1, func(ctx context.Context) error {
		return c.Run(ctx, func(ctx context.Context, n *Network) error {
			r.network = n
			r.NoError(n.Stop(ctx, 4))
			r.NoError(n.Reach(ctx, 12, 0, 1, 2, 3))
			r.restart(ctx, host.VersionConfig{Ready: 2}, 0, 1)
			r.NoError(n.Start(ctx, 4))
			r.NoError(n.Reach(ctx, 12, 4))
			r.Equal(&host.VersionStatus{Supported: 2, Unready: []int{2, 3}}, r.rules(ctx, 4))
			r.restart(ctx, host.VersionConfig{Ready: 2}, 2)
			r.EqualValues(2, r.rules(ctx, 4).Running)
			return nil
		})
	}).Err)
}
