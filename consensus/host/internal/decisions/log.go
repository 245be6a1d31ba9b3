package decisions

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host/internal/records"
	"github.com/synodkit/synod/consensus/internal/wire"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/store"
)

const recentMax = 8

// Config is what a Log is made with.
type Config struct {
	Reader
	Decode func(raw []byte) (*Decision, error)
	Keep   uint64 // decisions that stay for peers

	// StoreDigests is for bodies that commit to a state below the tip, which a restart from a snapshot
	// or a persistent application does not replay.
	StoreDigests bool

	// StoreRecentTips keeps the tip before the last, which such a restart does not replay either.
	StoreRecentTips bool

	// MayStartEmpty allows a tip without its decision, as a checkpoint of a DAG leaves it.
	MayStartEmpty bool
}

// Log is the applied decisions.
type Log struct {
	config   Config
	tip      Tip
	digests  Digests
	held     Range
	writes   [recentMax]*store.Ticket // of the recent decisions, by height modulo recentMax
	prunable uint64
	unwanted uint64 // see Unwanted
	keepFrom uint64 // see KeepFrom
}

// New returns the log that ends at the stored tip. Load must be called before the first Append.
func New(c Config, tip Tip) *Log { return &Log{config: c, tip: tip} }

// Tip returns the tip.
func (l *Log) Tip() Tip { return l.tip }

// Height returns the last applied height.
func (l *Log) Height() uint64 { return l.tip.Height }

// Range returns the heights that the log holds.
func (l *Log) Range() Range { return l.held }

// Digests returns the state digests up to the tip.
func (l *Log) Digests() Digests { return l.digests }

// ExtendDigests replaces the digests by a longer list that ends at the tip.
func (l *Log) ExtendDigests(list []chain.Hash) { l.digests.List = list }

// Read returns a stored decision.
func (l *Log) Read(ctx context.Context, height uint64) (*Decision, error) {
	raw, err := l.config.Read(ctx, height)
	if err != nil {
		return nil, err
	}
	return l.config.Decode(raw)
}

// Load reads the ends of the log. replayed are the digests that the restart has computed. It returns a
// decision that a crash kept from being applied, or nil.
func (l *Log) Load(ctx context.Context, replayed Digests) (unapplied *Decision, err error) {
	space, last := l.config.Space, l.tip.Height
	if l.digests, err = readDigests(space, l.tip, replayed); err != nil {
		return nil, err
	}
	l.held = Range{First: last + 1, Last: last}
	for _, section := range []string{records.Decisions, records.Proofs} {
		space.Scan(space.Section(section))(func(e store.Entry, failure error) bool {
			if err = failure; err == nil {
				l.held.First = min(l.held.First, records.LastNumber(e.Key))
			}
			return false
		})
		if err != nil {
			return nil, err
		}
	}
	if err := l.closeGap(ctx); err != nil {
		return nil, err
	}
	if omitted := l.config.MayStartEmpty && l.held.First > last; last > 0 && !omitted {
		d, err := l.Read(ctx, last)
		if err != nil {
			return nil, err
		}
		l.held.Recent = []*Decision{d}
	}
	return l.Unapplied(ctx)
}

// Unapplied returns the stored decision after the tip, or nil.
func (l *Log) Unapplied(ctx context.Context) (*Decision, error) {
	d, err := l.Read(ctx, l.tip.Height+1)
	if errors.Is(err, store.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	d.Resumed = true
	return d, nil
}

// ForgetRun deletes the decisions that an interrupted run has stored, except for the one after the
// applied height.
func ForgetRun(ctx context.Context, space records.Space, applied uint64) (err error) {
	for _, section := range []string{records.Decisions, records.Proofs} {
		_, end := space.Section(section)
		err = errors.Join(err, space.DeleteRange(ctx, space.Key(section, applied+2), end))
	}
	return err
}

// Append queues the decision after the tip, or the next one of a run. Any task may call it.
func (l *Log) Append(ctx context.Context, d *Decision) error {
	space, b := l.config.Space, new(store.Batch)
	if l.config.Archive != nil {
		b.Put(space.Key(records.Proofs, d.Height), d.WithoutPayload())
	} else {
		b.PutShared(space.Key(records.Decisions, d.Height), d.Raw)
	}
	_, err := space.Apply(ctx, b, store.Queued)
	return err
}

// AllowPruning says that neither a restart nor a snapshot needs the decisions up to a height.
func (l *Log) AllowPruning(height uint64) { l.prunable = max(l.prunable, height) }

// Unwanted says that Config.Keep does not protect the decisions up to a height.
func (l *Log) Unwanted(height uint64) { l.unwanted = height }

// KeepFrom protects the decisions from a height on. With 0 it protects none.
func (l *Log) KeepFrom(height uint64) { l.keepFrom = height }

// Advance records that d is applied, and prunes the decisions that are older than Config.Keep.
func (l *Log) Advance(ctx context.Context, d *Decision, after Tip) (err error) {
	space, held, b := l.config.Space, &l.held, new(store.Batch)
	if l.config.StoreRecentTips {
		b.PutShared(space.Key(records.RecentTips, l.tip.Height%2), l.tip.Encode())
	}
	l.tip, l.digests = after, l.digests.Then(after)
	b.PutShared(space.Key(records.Tip), after.Encode())
	if l.config.StoreDigests {
		b.PutShared(space.Key(records.Digests), l.digests.encode())
	}
	for ; b.Len() < records.DeletesMax && held.First <= l.prunable && (d.Height-held.First >= l.config.Keep || held.First <= l.unwanted); held.First++ {
		if l.keepFrom > 0 && held.First >= l.keepFrom {
			break
		}
		b.Delete(space.Key(records.Decisions, held.First))
		b.Delete(space.Key(records.Proofs, held.First))
	}
	write := &l.writes[d.Height%recentMax]
	if *write != nil { // that decision is about to leave memory, so the store must show it
		if err := (*write).Wait(ctx); err != nil {
			return err
		}
	}
	held.Last, held.Recent = d.Height, append(slices.Clone(held.Recent[max(0, len(held.Recent)-recentMax+1):]), d)
	*write, err = space.Apply(ctx, b, store.Visible)
	return err
}

// Jump makes at the stored tip, and drops the decisions before it and the rules' state of an epoch that
// it leaves. It must precede Load. decision is that of at, or empty.
func (l *Log) Jump(ctx context.Context, at Tip, decision []byte) (err error) {
	space, before, b := l.config.Space, l.tip, new(store.Batch)
	// Former validators may have signed that run, so it need not belong to the history of at.
	if err := ForgetRun(ctx, space, before.Height); err != nil {
		return err
	}
	at.Epoch = max(at.Epoch, wire.InEra(at.Epoch, wire.Era(before.Epoch))) // without a decision, it has no era
	b.PutShared(space.Key(records.Tip), at.Encode())
	if len(decision) > 0 {
		b.PutShared(space.Key(records.Decisions, at.Height), decision)
	}
	if err := space.Commit(ctx, b); err != nil {
		return err
	}
	l.tip = at
	if before.Epoch != at.Epoch {
		err = ForgetRules(ctx, space, before.Epoch)
	}
	return errors.Join(err, l.deleteBelow(ctx, at.Height)) // the log has no gaps
}

func (l *Log) deleteBelow(ctx context.Context, height uint64) (err error) {
	space := l.config.Space
	for _, section := range []string{records.Decisions, records.Proofs} {
		err = errors.Join(err, space.DeleteRange(ctx, space.Key(section), space.Key(section, height)))
	}
	return err
}

// closeGap deletes the old decisions that a crash in Jump has left.
func (l *Log) closeGap(ctx context.Context) error {
	space, last := l.config.Space, l.tip.Height
	for height := last; height > l.held.First && height+1 >= last; height-- {
		_, err := space.Get(space.Key(records.Proofs, height))
		if errors.Is(err, store.ErrNotFound) {
			_, err = space.Get(space.Key(records.Decisions, height))
		}
		if errors.Is(err, store.ErrNotFound) && (height < last || l.config.MayStartEmpty) {
			l.held.First = height + 1
			return l.deleteBelow(ctx, height)
		}
	}
	return nil // a read that has failed fails again when the decision is needed
}

// ForgetRules deletes what the rules of an epoch have stored.
func ForgetRules(ctx context.Context, space records.Space, epoch uint64) error {
	return rule.Table[struct{}]{Name: records.TableName(space.Protocol, epoch)}.Forget(ctx, space.Store)
}

// StoreEpochTip stores the tip for EpochTip if it begins an epoch.
func (l *Log) StoreEpochTip(ctx context.Context) error {
	if l.tip.Start != l.tip.Height+1 {
		return nil
	}
	b := new(store.Batch)
	b.Put(l.config.Space.Key(records.EpochTips, l.tip.Height), l.tip.Encode())
	_, err := l.config.Space.Apply(ctx, b, store.Queued)
	return err
}

// EpochTip returns the last stored tip from at up to a height that began an epoch, or else at.
func (l *Log) EpochTip(at Tip, height uint64) (Tip, error) {
	space := l.config.Space
	for e, err := range space.Scan(space.Key(records.EpochTips, at.Height), space.Key(records.EpochTips, height+1)) {
		if err == nil {
			at, err = DecodeTip(e.Value)
		}
		if err != nil {
			return at, err
		}
	}
	return at, nil
}

// Check returns an error if an invariant is broken.
func (l *Log) Check() error {
	held := l.held
	if held.Last != l.tip.Height || held.First > held.Last+1 {
		return fmt.Errorf("decisions: the log holds %d to %d, and the tip is %d", held.First, held.Last, l.tip.Height)
	}
	for i, d := range held.Recent {
		if want := held.Last - uint64(len(held.Recent)-1-i); d.Height != want {
			return fmt.Errorf("decisions: decision %d is in the place of %d", d.Height, want)
		}
	}
	if state, ok := l.digests.At(l.tip.Height); !ok || state != l.tip.State {
		return fmt.Errorf("decisions: the digest of height %d is %v, and the tip has %v", l.tip.Height, state, l.tip.State)
	}
	return nil
}
