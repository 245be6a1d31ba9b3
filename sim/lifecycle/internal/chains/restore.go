package chains

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/node/recovery"
	"github.com/synodkit/synod/sim/lifecycle/internal/trial"
	"github.com/synodkit/synod/store"
)

// clockSkew is the bound on the members' clocks that an operator gives to a restore. It is the default.
const clockSkew = 5 * time.Second

func (m *member) checkpoint(ctx context.Context) ([]byte, error) {
	var saved bytes.Buffer
	_, err := store.WriteCheckpoint(ctx, &saved, m.store)
	return saved.Bytes(), err
}

func (w *network) canVote(ctx context.Context, m *member) bool {
	return m.release.CanVote(ctx, w.genesis, w.protocol.Name, w.config(m, nil).Key)
}

func (w *network) wipe(m *member) {
	m.Wipe()
	m.lost, m.filled, m.pin, m.release = false, false, chain.Hash{}, w.ledger.Releases[w.newest]
	m.trusts = false
	m.disks++
}

// replaceDisk starts a node that cannot vote on an empty disk. It restores a validator from a healthy
// node's checkpoint, as soon as one is new enough.
func (w *network) replaceDisk(ctx context.Context, m *member) error {
	if !w.canVote(ctx, m) {
		w.Logf(ctx, "the operator gives %s an empty disk", m.name)
		w.wipe(m)
		return nil
	}
	stopped, next := env.Now(ctx), env.Now(ctx).Add(clockSkew)
	var last, failure error = errors.New("no node is healthy"), nil
	err := w.await(ctx, oracleRemedy, w.patience()+w.timeFor(40), func() error {
		source := w.trustedNode(ctx, m)
		if source == nil || env.Now(ctx).Before(next) {
			return fmt.Errorf("%s cannot be restored: %w", m.name, last)
		}
		next = env.Now(ctx).Add(w.timeFor(4))
		var backup []byte
		if backup, last = source.checkpoint(ctx); last == nil { // the source may crash meanwhile
			if last = w.restore(ctx, m, backup, stopped, 0); !errors.Is(last, recovery.ErrTooOld) {
				w.Logf(ctx, "the operator restores %s from %s: %v", m.name, source.name, last)
				failure = last
				return nil
			}
		}
		return fmt.Errorf("%s cannot be restored: %w", m.name, last)
	})
	if failure != nil && ctx.Err() == nil {
		return trial.Violated(oracleRemedy, "%s cannot be restored: %v", m.name, failure)
	}
	w.Reach(pathRestored)
	return cmp.Or(err, ctx.Err())
}

// restore is the command "store restore" on a new disk. With an era, it is a restore of all members.
func (w *network) restore(ctx context.Context, m *member, backup []byte, stopped time.Time, era uint64) error {
	w.wipe(m)
	m.lost = true
	st, err := m.Disk().Open(ctx)
	if err != nil {
		return err
	}
	cfg := recovery.Config{
		Genesis: w.genesis, Key: m.key, Stopped: stopped, ClockSkew: clockSkew, GuardFile: home.GenerationFile,
		Unsafe: era > 0, Era: era, Follower: !w.canVote(ctx, m),
	}
	accept := func(string) (catalog.Entry, error) { return w.protocol.Entry, nil }
	_, err = app.Restore(m.files.Mount(ctx), st, bytes.NewReader(backup), cfg, accept)
	m.lost = err != nil
	return cmp.Or(err, m.Disk().PowerLoss(ctx))
}
