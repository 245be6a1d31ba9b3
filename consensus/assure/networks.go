package assure

import (
	"context"
	"errors"
	"maps"
	"time"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/logcampaign"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/campaign"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

// Networks returns simulations of real replicas and sessions under faults. "everything" draws the
// faults and the size of the cluster from the seed; each of the others has a fixed mix.
//
// A run fails if correct members disagree or decide something invalid, if the history is not
// linearizable, if a connected quorum makes no progress, if a correct member is blamed or exits, or if
// traffic or memory exceeds its bound.
//
// "proofs", "quorums", "leaders", "slow" and "adversary" replace the sessions by a network that chooses
// the fate of each message. Configure cannot change their members. See docs/testing.md.
func (s Suite) Networks() Simulations {
	_, traits := s.Protocol.Describe()
	p, mixes := logcampaign.Campaign(s.logSystem), logcampaign.Networks
	if !traits.Log {
		p, mixes = s.factCampaign(traits), factNetworks
	}
	p.Tolerates = func(n int) int { return n - int(traits.Quorum(consensus.Weight(n))) }
	p.Stepwise = s.stepwise
	if s.FixedMembers {
		p.Faults &^= campaign.Reconfigurations | campaign.Replacements
	}
	all := mixes(p)
	maps.Copy(all, s.movingStake())
	if !traits.Log { // the members of a log have no weights
		all["weights"] = weighted(p, traits).Run
	}
	maps.Copy(all, s.attacks(traits))
	maps.Copy(all, s.slowNetworks(traits))
	maps.Copy(all, s.MoreNetworks)
	return all
}

// factCampaign leaves out replacements, since a key must not come back with an empty store.
func (s Suite) factCampaign(traits host.Traits) campaign.Protocol {
	p := campaign.Protocol{Faults: campaign.AllFaults &^ campaign.Replacements, Timeout: timeout, Bound: 100 * timeout, New: s.factSystem}
	if traits.Ticks { // progress needs clocks within a slot, which is a timeout, and finality takes many slots
		p.Skew, p.Bound, p.Episodes = timeout/4, 300*timeout, 2
	}
	if !traits.Byzantine {
		p.Faults &^= campaign.Twins
	} else if traits.Witness != nil {
		p.NoTwins = func(n int) bool { return traits.Witness(consensus.Weight(n)) == 1 }
	}
	return p
}

// smallestTolerant returns the size of the smallest cluster that tolerates each kind of fault, or 7
// if none that can be simulated does.
func smallestTolerant(p campaign.Protocol) int {
	for n := 3; n <= nodesMax/2; n++ {
		if p.Tolerates(n) > 0 && (p.NoTwins == nil || !p.NoTwins(n)) {
			return n
		}
	}
	return 7
}

func factNetworks(p campaign.Protocol) Simulations {
	const (
		crashes, partitions = campaign.Crashes, campaign.Partitions
		disks, twins        = campaign.DiskErrors | campaign.DiskStalls, campaign.Twins
	)
	n := smallestTolerant(p)
	p.Sizes = []int{1, 2, 3, n, n, n, n, n, n, n, n + 1, n + 3}
	all := Simulations{
		"everything":             p.Run,
		"quiet":                  p.Quiet(n).Run,
		"delays":                 p.Fixed(n, 0).Run,
		"crashes":                p.Fixed(n, crashes).Run,
		"partitions":             p.Fixed(n+1, partitions).Run,
		"disks":                  p.Fixed(n, crashes|disks).Run,
		"crashes and partitions": p.Fixed(n, crashes|partitions).Run,
	}
	if p.Faults.Has(campaign.Reconfigurations) {
		all["changes"] = p.Fixed(n, crashes|campaign.Reconfigurations).Run
	}
	if p.Faults.Has(twins) {
		all["twins"] = p.Fixed(n, twins).Run
		all["two sides"] = p.Fixed(n+1, twins|partitions).Run
		all["twins and all"] = p.Fixed(n, twins|crashes|partitions|disks).Run
	}
	return all
}

// stage connects the replicas of one run of a campaign by their sessions.
type stage struct {
	campaign.Unmeasured
	*campaign.Cluster
	suite   Suite
	began   time.Time
	net     *simnet.Net
	counted int64 // bytes reported as sent
}

func (s Suite) newStage(ctx context.Context, c *campaign.Cluster) *stage {
	return &stage{Cluster: c, suite: s, began: env.Now(ctx),
		net: simnet.New(simnet.Config{Latency: c.Latency, Jitter: c.Latency, BytesPerSecond: c.BytesPerSecond, IdleTimeout: 10 * timeout})}
}

func (s *stage) config(in campaign.Incarnation) host.Config {
	c := baseConfig(s.Identity(in.Node), s.Members, s.began)
	c.Store, c.Blame = in.Store, s.blame(in.Node)
	if s.Weights != nil {
		_, traits := s.suite.Protocol.Describe()
		c.Members, c.Versions.Floor = s.members(1<<s.Members-1), traits.Version
	}
	return c
}

// newReplica also returns the configuration that it has used.
func (s *stage) newReplica(node int, c host.Config) (*host.Replica, host.Config, error) {
	if s.suite.Configure != nil {
		s.suite.Configure(node, &c)
	}
	r, err := s.suite.Protocol.New(c)
	return r, c, err
}

func (s *stage) serve(ctx context.Context, node int, r *host.Replica) error {
	peers := s.Peers[node]
	for _, peer := range peers.List() {
		if s.Identity(peer) == s.Identity(node) {
			peers &^= 1 << peer
		}
	}
	return serve(ctx, s.net, node, peers, r, s.blame(node))
}

func (s *stage) blame(by int) func(context.Context, string, error) {
	return func(_ context.Context, peer string, violation error) {
		if node, known := nodeOf(peer); known {
			s.Banned(by, node, violation)
		} else if s.Twins == 0 {
			s.Fail(violation)
		}
	}
}

// serve runs a replica and its sessions.
func serve(ctx context.Context, net *simnet.Net, node int, peers campaign.Set, r *host.Replica, blame func(context.Context, string, error)) error {
	at, err := net.Join(ctx, address(node), simnet.NodeConfig{AcceptMax: 1024})
	if err != nil {
		return err
	}
	dial := each(peers.List(), func(i int) string { return string(address(i)) })
	router := host.NewRouter(host.RouterConfig{Network: counted(ctx, at, node), Dial: func(*stm.Tx) []string { return dial },
		Report: func(ctx context.Context, peer string, err error) {
			if v, ok := errors.AsType[*p2p.Violation](err); ok && v.Kind != p2p.Timeout && v.Kind != p2p.Stalled && !errors.Is(v, p2p.ErrUnproven) {
				blame(ctx, peer, v)
			}
		}})
	return registry.Run(ctx, func(ctx context.Context, scope *registry.Scope) error {
		scope.Go("sessions", func(ctx context.Context) error { return router.Serve(ctx, r) })
		scope.Go("router", router.Run)
		return r.Run(ctx)
	})
}

// sessionBytes bounds the opening of the sessions on a link, and their upkeep for eight timeouts.
const sessionBytes = 2 << 10

// connect subjects the sessions to the campaign's faults and to its budgets.
func (s *stage) connect(inner campaign.System) campaign.System {
	system := inner
	system.Link = s.link
	system.Lose = func(ctx context.Context, from, to int) error {
		s.Restarted() // the sessions start again
		return s.net.LoseNext(ctx, address(from), address(to))
	}
	system.MemoryBytes += 64 << 10 * s.Nodes()
	system.Budget = func(u campaign.Usage) int {
		return inner.Budget(u) + s.links()*(sessionBytes*(2+u.Recoveries)+sessionBytes/8*u.Timeouts)
	}
	system.Submit = func(ctx context.Context, node int, transaction []byte) error {
		total := s.net.TotalBytesSent() // counted here, since the client only pauses
		s.Sent(int(total - s.counted))
		s.counted = total
		return inner.Submit(ctx, node, transaction)
	}
	system.Down = func(ctx context.Context, node int) error {
		if inner.Down != nil {
			s.Fail(inner.Down(ctx, node))
		}
		if env.Rand(ctx).IntN(2) == 0 {
			return s.net.Vanish(ctx, address(node)) // leaves connections half open
		}
		return s.net.Drop(ctx, address(node))
	}
	return system
}

func (s *stage) links() (n int) {
	for _, peers := range s.Peers {
		n += peers.Len()
	}
	return n
}

// link silences a link, and sometimes resets its connection too.
func (s *stage) link(ctx context.Context, from, to int, up bool) error {
	if up {
		return s.net.Unclog(ctx, address(from), address(to))
	}
	if err := s.net.Clog(ctx, address(from), address(to)); err != nil || env.Rand(ctx).IntN(2) > 0 {
		return err
	}
	return s.net.Cut(ctx, address(from), address(to))
}
