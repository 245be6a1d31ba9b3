package node

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/request"
	"github.com/synodkit/synod/stm"
)

const (
	clockEvery     = 30 * time.Second      // between two readings of a validator's clock
	clockPrecision = 50 * time.Millisecond // smaller offsets count as none
	clockWarning   = time.Second
)

type clockMessage struct {
	_         struct{} `cbor:",toarray"`
	UnixMilli int64    // the responder's own clock; 0 in the question
}

func clockProtocol() request.Kind[clockMessage, clockMessage] {
	return request.Kind[clockMessage, clockMessage]{Name: "clock", Version: 1, QuestionBytes: 16, AnswerBytes: 16, Within: time.Minute}
}

func serveClock(ctx context.Context, c p2p.Conn) error {
	return clockProtocol().Serve(ctx, c, func(ctx context.Context, _ clockMessage) (clockMessage, error) {
		return clockMessage{UnixMilli: env.Now(ctx).UnixMilli()}, nil
	})
}

// clockReading pairs another clock with ours. Ours includes the monotonic clock, so a reading stays
// right when our wall clock is set.
type clockReading struct{ theirs, ours time.Time }

func (r clockReading) offset(now time.Time) time.Duration {
	if r.ours.IsZero() {
		return 0
	}
	if d := r.theirs.Add(now.Sub(r.ours)).Sub(now.Round(0)); d.Abs() >= clockPrecision {
		return d
	}
	return 0
}

// networkClock estimates the validators' time. It holds a reading only while the sessions with that
// validator run.
type networkClock struct {
	cfg  *settings
	view *chainView

	clocks    *stm.Var[map[sign.PublicKey]clockReading]
	graceFrom *stm.Var[time.Time]    // see beginGrace
	witness   *stm.Var[clockReading] // see clockWitness
	nearest   stm.Var[clockReading]  // see clockWitness.compare
}

func (nc *networkClock) ClockOffset(tx *stm.Tx) time.Duration {
	readings := nc.clocks.Get(tx)
	if len(readings) == 0 {
		return 0
	}
	epoch, witness := nc.view.validators.Get(tx), uint64(0)
	if of := nc.cfg.Engine.Witness; of != nil {
		witness = uint64(of(consensus.Weight(epoch.Total())))
	}
	return medianOffset(epoch, witness, nc.self(), readings, env.Time(tx))
}

// self returns the node's key, which is zero on a full node.
func (nc *networkClock) self() (key sign.PublicKey) {
	if !nc.cfg.Engine.Key.IsZero() {
		key = nc.cfg.Engine.Key.Public()
	}
	return key
}

// PeerClocks returns how far the clock of each connected validator is ahead of this node's, in
// ascending order. It needs Engine.NetworkTime.
func (t *Tree) PeerClocks(tx *stm.Tx) []time.Duration { return partsOf(t).clock.peerClocks(tx) }

func (nc *networkClock) peerClocks(tx *stm.Tx) (offsets []time.Duration) {
	readings := nc.clocks.Get(tx)
	for _, v := range nc.view.validators.Get(tx).Validators {
		if r, ok := readings[v.Key]; ok {
			offsets = append(offsets, r.offset(env.Time(tx)))
		}
	}
	slices.Sort(offsets)
	return offsets
}

// medianOffset returns the largest correction that more than half of the weight supports. Unknown
// clocks count as agreeing with ours, unless they have under a third of the weight. The supporters
// must also have the weight witness, so that one of them is correct.
func medianOffset(epoch ledger.Epoch, witness uint64, self sign.PublicKey, readings map[sign.PublicKey]clockReading, now time.Time) time.Duration {
	type vote struct {
		offset time.Duration
		weight uint64
	}
	var votes []vote
	var known uint64
	for _, v := range epoch.Validators {
		if r, ok := readings[v.Key]; ok || v.Key == self {
			known += v.Weight
			if d := r.offset(now); d != 0 {
				votes = append(votes, vote{d, v.Weight})
			}
		}
	}
	if total := epoch.Total(); 3*known <= 2*total {
		known = total
	}
	slices.SortFunc(votes, func(a, b vote) int { return cmp.Compare(b.offset.Abs(), a.offset.Abs()) })
	var ahead, behind uint64
	for _, v := range votes {
		if v.offset > 0 {
			ahead += v.weight
		} else {
			behind += v.weight
		}
		if support := max(ahead, behind); 2*support > known && support >= witness {
			return v.offset
		}
	}
	return 0
}

// clockReader reads the clocks of peers for a networkClock.
type clockReader struct {
	*networkClock
	alerts  *alerts
	links   *links
	members *members
}

// watchClock reads a peer's clock while the peer is a validator.
func (nc *clockReader) watchClock(ctx context.Context, peer p2p.PeerID) error {
	key, err := stm.Query(ctx, func(tx *stm.Tx) sign.PublicKey {
		key, ok := nc.members.keyOf(tx, peer)
		tx.Check(ok)
		return key
	})
	if err != nil {
		return err
	}
	defer func() { // cannot fail: it never waits
		if r, ok := nc.clocks.Load(ctx)[key]; ok && r.outdated(env.Now(ctx)) { // a jump may have ended the session
			nc.beginGrace(ctx)
		}
		stm.Commit(ctx, func(tx *stm.Tx) { nc.clocks.Set(tx, without(nc.clocks.Get(tx), key)) })
	}()
	for {
		if r, err := nc.readClock(ctx, peer); err == nil { // keepalive judges whether the peer lives
			offset := stm.Peek(ctx, func(tx *stm.Tx) time.Duration {
				nc.clocks.Set(tx, with(nc.clocks.Get(tx), key, r))
				return nc.ClockOffset(tx)
			})
			if offset.Abs() >= clockWarning {
				nc.alerts.warn(ctx, "own clock", PeerEvent{Kind: Disagreed, Peer: nc.cfg.Network.Self(), Err: fmt.Errorf(
					"node: this node's clock is off by %v from the median time of the validators", -offset.Round(time.Millisecond))})
			}
		}
		if err := env.Sleep(ctx, clockEvery); err != nil {
			return err
		}
	}
}

// readClock returns the smallest offset that explains the answer, so a delay is never taken for one.
func (nc *clockReader) readClock(ctx context.Context, peer p2p.PeerID) (r clockReading, err error) {
	err = nc.links.initiate(ctx, peer, clockProtocol().Protocol(), func(ctx context.Context, c p2p.Conn) error {
		asker, sent := clockProtocol().Start(ctx, c), env.Now(ctx)
		answer, err := asker.Ask(clockMessage{})
		r.theirs = time.UnixMilli(answer.UnixMilli)
		r.ours = sent.Add(min(max(r.theirs.Sub(sent), 0), env.Since(ctx, sent)))
		_ = asker.Close() // the answer counts however the session ends
		return err
	})
	return r, err
}
