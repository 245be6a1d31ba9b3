package assure

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/campaign"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

const (
	timeout    = time.Second
	pendingMax = 4   // transactions in the pool, and so in a block
	voteBytes  = 123 // of an encoded vote
)

// system adapts Tendermint to the campaign. All validators draw from one pool of transactions.
type system struct {
	campaign.Unmeasured
	*campaign.Cluster
	net     *campaign.Network[packet]
	pending *stm.Var[[][]byte]
	wanted  membership    // by the operator
	inForce *stm.Var[int] // the latest membership version under which a height was decided
	adjust  func(*tendermint.Config)
}

// systemWith returns a constructor whose replicas are configured by adjust, if that is not nil.
func systemWith(adjust func(*tendermint.Config)) func(context.Context, *campaign.Cluster) campaign.System {
	return func(_ context.Context, c *campaign.Cluster) campaign.System {
		s := &system{
			Cluster: c, net: campaign.NewNetwork[packet](c), adjust: adjust,
			pending: stm.NewVar[[][]byte](nil), inForce: stm.NewVar(0),
		}
		return campaign.System{
			Run: s.run, Submit: s.submit, Reconfigure: s.reconfigure, Budget: s.budget,
			MemoryBytes: 64<<10 + 32<<10*c.Nodes() + 40*pendingMax*c.PayloadBytes,
		}
	}
}

// budget allows each link to carry each block and vote twice, the votes of a round per timeout, and
// a block with its votes for each recovery, since a new connection starts the feeds again.
func (s *system) budget(u campaign.Usage) int {
	links, votes := 0, 2*s.Nodes()*voteBytes
	for _, peers := range s.Peers {
		links += peers.Len()
	}
	return links * (2*(u.DecidedBytes+u.Decisions*votes) + u.Timeouts*votes + (4+u.Recoveries)*(votes+pendingMax*s.PayloadBytes))
}

func validators(nodes campaign.Set) (ms []consensus.Member) {
	for _, i := range nodes.List() {
		ms = append(ms, consensus.Member{ID: consensus.ID(fmt.Sprint("v", i)), Weight: 1})
	}
	return ms
}

func (s *system) config(in campaign.Incarnation) tendermint.Config {
	id := consensus.ID(fmt.Sprint("v", s.Identity(in.Node)))
	pace := consensus.Pacemaker{First: timeout, Step: timeout / 4}
	c := tendermint.Config{
		Validators: validators(1<<s.Members - 1), Self: id, Sign: toySign(id), Verify: toyVerify, Store: in.Store,
		Propose: pace, Prevote: pace, Precommit: pace, SnapshotEvery: 10,
		Empty: -1, Work: func(tx *stm.Tx) bool { return len(s.pending.Get(tx)) > 0 },
		Blame: func(_ context.Context, from string, violation error) {
			peer, err := strconv.Atoi(from)
			s.Fail(err)
			s.Banned(in.Node, peer, violation)
		},
	}
	if in.Edit != nil {
		s.edit(&c, in.Edit)
	}
	if s.adjust != nil {
		s.adjust(&c)
	}
	return c
}

// edit changes options as an operator might.
func (s *system) edit(c *tendermint.Config, r *rand.Rand) {
	switch r.IntN(4) {
	case 0:
		c.Validators = nil
	case 1:
		c.Validators = []consensus.Member{{ID: c.Self, Weight: 1}}
	case 2:
		c.Validators = validators(campaign.Set(r.IntN(1 << s.Nodes())))
	}
	c.SnapshotEvery = r.IntN(20)
	c.Limits = tendermint.Limits{Rounds: r.IntN(4), Heights: r.IntN(4), BlockBytes: r.IntN(4) << 14}
	c.Propose.First = timeout / 2 << r.IntN(3)
	c.RequireState = r.IntN(2) == 0
}

func (s *system) run(ctx context.Context, in campaign.Incarnation) error {
	for c := s.config(in); ; {
		app := &application{system: s, node: in.Node}
		c.App = app
		r, err := tendermint.New(c)
		if err != nil {
			return err
		}
		s.Track(in.Node, r)
		t := newTransport(s, in.Node, r)
		err = registry.Run(ctx, func(ctx context.Context, scope *registry.Scope) error {
			scope.Go("send", t.send)
			scope.Go("receive", t.receive)
			return r.Run(ctx)
		})
		switch {
		case errors.Is(err, tendermint.ErrDataLost) && s.Byzantine(in.Node):
			c.VoteFrom = tendermint.Height(app.state.Height + 2) // it has noticed its twin, and carries on
		case errors.Is(err, tendermint.ErrConfig) && app.state.Height == 0:
			return errors.Join(campaign.ErrEditRefused, err)
		default:
			return err
		}
		if err := env.Sleep(ctx, s.Latency); err != nil {
			return err
		}
	}
}

var errPoolFull = errors.New("the pool is full")

func (s *system) submit(ctx context.Context, _ int, transaction []byte) error {
	return stm.Do(ctx, func(tx *stm.Tx) error {
		pending := s.pending.Get(tx)
		if len(pending) == pendingMax {
			return errPoolFull
		}
		s.pending.Set(tx, append(slices.Clip(pending), transaction))
		return nil
	})
}

// reconfigure waits until the new validators have decided a height. A quorum of them has then stored
// the change.
func (s *system) reconfigure(ctx context.Context, nodes campaign.Set) error {
	s.wanted = membership{s.wanted.Version + 1, nodes}
	return stm.Do(ctx, func(tx *stm.Tx) error { tx.Check(s.inForce.Get(tx) == int(s.wanted.Version)); return nil })
}
