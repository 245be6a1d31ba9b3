package tendermint

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"time"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/feed"
	"github.com/synodkit/synod/consensus/internal/wire"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// Replica is a host.Replica of [Protocol] for transports that carry each block inside its proposal.
// Its methods may be called from any task.
//
// Deprecated: Use package service, or the New method of [Protocol].
type Replica struct {
	host         *host.Replica
	own, relayed *stm.Var[feed.Feed[wire.Whole]]
}

// New makes a replica; [Replica.Run] opens its store.
//
// Deprecated: Use package service, or the New method of [Protocol].
func New(c Config) (*Replica, error) {
	if err := c.validate(); err != nil {
		return nil, err
	}
	times := timeouts{c.Propose, c.Prevote, c.Precommit}
	return adapt(host.Config{
		Cluster: c.Cluster, Members: c.Validators, Self: c.Self, Sign: c.Sign, Verify: c.Verify, Store: c.Store, App: plain(c.App),
		Pace: c.Propose, Work: c.Work, Empty: c.Empty, RequireState: c.RequireState, VoteFrom: uint64(c.VoteFrom),
		SnapshotEvery: c.SnapshotEvery, Keep: c.Keep, Trace: c.Trace,
		Blame: func(ctx context.Context, from string, violation error) {
			c.Blame(ctx, from, fmt.Errorf("tendermint: %w", violation))
		},
		Limits: host.Limits{
			BodyBytes: c.Limits.BlockBytes, Rounds: c.Limits.Rounds, Heights: c.Limits.Heights, EarlyBytes: c.Limits.EarlyBytes,
			QueueBytes: math.MaxInt, // one transaction may pass 256 messages of any size
		},
	}, times, wire.Options{WholeProof: true, RoundTime: times.round})
}

// plain hides the methods of an application that could be mistaken for extensions of the host.
func plain(app consensus.App) consensus.App {
	type streaming interface {
		consensus.App
		host.Snapshotter
	}
	if s, ok := app.(streaming); ok {
		return struct{ streaming }{s}
	}
	return struct{ consensus.App }{app}
}

// Adapt is like Protocol().New, but the replica also serves transports that use the methods of
// [Replica]. Its application gets proofs as package host describes them.
//
// Deprecated: Use the New method of [Protocol].
func Adapt(c host.Config) (*Replica, error) { return adapt(c, timeouts{}, wire.Options{}) }

func adapt(c host.Config, times timeouts, options wire.Options) (*Replica, error) {
	options.Own = stm.NewVar(feed.Feed[wire.Whole]{}).Label("tendermint own")
	options.Relayed = stm.NewVar(feed.Feed[wire.Whole]{}).Label("tendermint relayed")
	h, err := protocol(times, options).New(c)
	if err != nil {
		return nil, err
	}
	return &Replica{h, options.Own, options.Relayed}, nil
}

func (t timeouts) round(r uint64) (sum time.Duration) {
	for _, p := range []consensus.Pacemaker{t.propose, t.prevote, t.precommit} {
		sum += min(max(p.Timeout(r), time.Millisecond), 24*time.Hour)
	}
	return sum
}

// Host returns the underlying replica, for its status and its sessions.
func (r *Replica) Host() *host.Replica { return r.host }

// Run takes part until ctx ends or something fails: the store, the application, or the promise that less than a third is faulty.
func (r *Replica) Run(ctx context.Context) error { return r.host.Run(ctx) }

// Receive takes what a peer has sent: the bytes of a [Message] or of a [Decision]. It retries while there is no room, as a Put does.
// It copies raw. Before Run, messages are queued; after Run has ended, it returns [ErrStopped].
func (r *Replica) Receive(tx *stm.Tx, from string, raw []byte) error {
	switch raw = bytes.Clone(raw); {
	case isDecision(raw):
		return r.host.ReceiveDecision(tx, from, raw)
	case len(raw) >= headBytes && Kind(raw[0]) == Proposal:
		return r.host.Receive(tx, from, raw[:headBytes], raw[headBytes:])
	}
	return r.host.Receive(tx, from, raw)
}

// Since is what there is to send to a peer that has been sent everything before cursor, which is 0 for a new connection, and the
// cursor after it. The messages are the replica's own, for the height that it is at and the one before. It does not
// wait: Check(len(raw) > 0) does.
func (r *Replica) Since(tx *stm.Tx, cursor uint64) (raw [][]byte, next uint64) {
	return messagesSince(r.own.Get(tx), cursor)
}

func messagesSince(f feed.Feed[wire.Whole], cursor uint64) (raw [][]byte, next uint64) {
	items, next := f.Since(cursor)
	for _, m := range items {
		raw = append(raw, m.Bytes())
	}
	return raw, next
}

// Relayed is Since for the messages of others, with cursors of its own: for peers that do not hear all of them from their authors.
func (r *Replica) Relayed(tx *stm.Tx, cursor uint64) (raw [][]byte, next uint64) {
	return messagesSince(r.relayed.Get(tx), cursor)
}

// Open is like Relayed but omits messages for the last decided height. Use it for peers that receive
// those messages directly from the validators.
func (r *Replica) Open(tx *stm.Tx, cursor uint64) (raw [][]byte, next uint64) {
	f := r.relayed.Get(tx)
	return messagesSince(f, max(cursor, f.Begun()))
}

// Height is the last height that is decided and applied.
func (r *Replica) Height(tx *stm.Tx) Height { return Height(r.host.Height(tx)) }

// Decision is a decision of the past, for a peer that is behind; false if [Replica.LoadDecision] fails.
func (r *Replica) Decision(ctx context.Context, h Height) (Decision, bool) {
	d, err := r.LoadDecision(ctx, h)
	return d, err == nil
}

// LoadDecision returns the decision of a height, or [ErrNotDecided], [ErrPruned] or the store's
// error. It also works after Run has ended. The caller must not modify the decision's bytes.
func (r *Replica) LoadDecision(ctx context.Context, h Height) (Decision, error) {
	raw, err := r.host.Decision(ctx, uint64(h))
	if err != nil {
		return Decision{}, err
	}
	return DecodeDecision(raw)
}

// ForgetUndecided deletes from st the votes, locks and received messages of the open height, and
// returns the last decided height. Use it to seed a validator from a copy of another one's store.
// That is safe only if the validator has signed nothing above that height, or with Config.VoteFrom.
// No replica may be running on st. If it fails, call it again.
func ForgetUndecided(ctx context.Context, st store.Store) (Height, error) {
	height, err := host.ForgetUndecided(ctx, Protocol(), st)
	return Height(height), err
}
