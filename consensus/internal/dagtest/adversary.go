package dagtest

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/canon"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/dag"
	"github.com/synodkit/synod/consensus/internal/wire"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

// Adversary is a simulated cluster whose Byzantine members are down, so that a test can sign for them.
type Adversary struct {
	*assure.Network
	Format  wire.Format
	Configs map[int]host.Config

	t *testing.T
}

// Pool returns the encoding of a pool.
func Pool[S, V comparable](name string) wire.Pool {
	return wire.Pool{Name: name, Slot: wire.CodecOf[S](canon.For[S]()), Value: wire.CodecOf[V](canon.For[V]())}
}

// WithAdversary runs a test with an adversary. own are the pools that the protocol adds.
func WithAdversary(t *testing.T, c assure.Cluster, byzantine []int, own []wire.Pool, test func(context.Context, *Adversary)) {
	t.Helper()
	name, _ := c.Protocol.Describe()
	pools := append([]wire.Pool{Pool[uint64, dag.Header]("header"), Pool[dag.CommitVote, struct{}]("commit")}, own...)
	a, configure := &Adversary{Format: wire.NewStandard(chain.Hash{}, name, pools), Configs: map[int]host.Config{}, t: t}, c.Configure
	c.Configure = func(node int, config *host.Config) {
		if configure != nil {
			configure(node, config)
		}
		a.Configs[node] = *config
	}
	Simulate(t, c, func(ctx context.Context, n *assure.Network) {
		a.Network = n
		check(t, n.Stop(ctx, byzantine...))
		test(ctx, a)
	})
}

// Send signs a fact with its author's key, and gives it to one member.
func (a *Adversary) Send(ctx context.Context, to int, f wire.Fact, bodies ...[]byte) {
	f.Signature = a.Configs[f.Author].Sign(a.Format.Content(f))
	raw := a.Format.EncodeFact(f)
	check(a.t, stm.Do(ctx, func(tx *stm.Tx) error { return a.Replica(tx, to).Receive(tx, "adversary", raw, bodies...) }))
}

// SendHeader is Send for a header.
func (a *Adversary) SendHeader(ctx context.Context, to int, h dag.Signed, bodies ...[]byte) {
	a.Send(ctx, to, wire.Fact{Author: int(h.Author), Slot: h.Slot, Value: h.Value}, bodies...)
}

// SendFirst gives a member a valid header of round 1 with its batch. Each version is another header.
func (a *Adversary) SendFirst(ctx context.Context, to, author int, version byte) dag.Signed {
	body := a.Format.EncodeBody(wire.Body{Token: uint64(author)<<48 | 1, Author: author, Payload: []byte{version}})
	h := dag.Signed{Author: rule.Peer(author), Slot: 1, Value: dag.NewHeader(chain.HashOf(body), len(body), nil)}
	a.SendHeader(ctx, to, h, body)
	return h
}

// Held returns the facts of one author and pool that a member holds, once it has read its input.
func (a *Adversary) Held(ctx context.Context, member, author, pool int) (facts []wire.Fact) {
	check(a.t, env.Sleep(ctx, time.Microsecond))
	all, err := stm.Query(ctx, func(tx *stm.Tx) []host.Signed { return a.Replica(tx, member).Current(tx) })
	check(a.t, err)
	for _, signed := range all {
		f, err := a.Format.DecodeFact(signed.Raw)
		check(a.t, err)
		if f.Author == author && f.Pool == pool {
			facts = append(facts, f)
		}
	}
	return facts
}

// SendLinkedJunk has members 5 and 6 of seven send the others a binary tree of headers that can never
// be accepted. Each links to a new one of both, so that 256 of each member are in round 1.
func (a *Adversary) SendLinkedJunk(ctx context.Context) {
	const rounds = 8
	var junk [rounds + 1][]dag.Signed
	var grow func(round uint64, author rule.Peer) dag.Ref
	grow = func(round uint64, author rule.Peer) dag.Ref {
		var parents []dag.Ref
		if round > 1 {
			parents = []dag.Ref{{Round: round - 1}, {Round: round - 1, Author: 1}, {Round: round - 1, Author: 2}, grow(round-1, 5), grow(round-1, 6)}
		}
		h := dag.Signed{Author: author, Slot: round, Value: dag.NewHeader(Batch("junk"), len(junk[round]), parents)}
		junk[round] = append(junk[round], h)
		return dag.RefOf(h)
	}
	for _, author := range []rule.Peer{5, 5, 6, 6} {
		grow(rounds, author)
	}
	for _, round := range slices.Backward(junk[1:]) {
		for to := range 5 {
			for _, h := range round {
				a.SendHeader(ctx, to, h)
			}
		}
		check(a.t, env.Sleep(ctx, time.Microsecond)) // so that a round is held before its parents come
	}
}
