package bftchain

import (
	"bytes"
	"context"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/chainsel/disk"
	"github.com/synodkit/synod/consensus/gasper"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/jolteon"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/recovery"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// copyOf returns a copy of a node's store. If old is set, it lacks the keys that v0.10.0 did not write.
func (w *network) copyOf(i int, old bool) store.Store {
	b := new(store.Batch)
	for e, err := range w.configs[i].Store.Scan(nil, nil) {
		w.NoError(err)
		if !old || !strings.HasPrefix(string(e.Key), "node/") {
			b.Put(bytes.Clone(e.Key), bytes.Clone(e.Value))
		}
	}
	st := store.NewMemory()
	_, err := st.Apply(w.ctx, b, store.Durable)
	w.NoError(err)
	return st
}

func (w *network) backup(i int, old bool) []byte {
	var b bytes.Buffer
	_, err := store.WriteCheckpoint(w.ctx, &b, w.copyOf(i, old))
	w.NoError(err)
	return b.Bytes()
}

// fillFromBackup is the guide's last step.
func fillFromBackup(
	ctx context.Context, st store.Store, backup io.Reader, genesis chain.Genesis, key sign.PrivateKey, protocol host.Protocol, stopped time.Time,
) error {
	if _, err := store.Restore(ctx, st, backup); err != nil {
		return err
	}
	return recovery.Rejoin(ctx, st, recovery.Config{Genesis: genesis, Key: key, Protocol: protocol, Stopped: stopped})
}

// rejoin gives a node a store from a backup.
func (w *network) rejoin(i int, backup []byte, c recovery.Config) error {
	st := store.NewMemory()
	_, err := store.Restore(w.ctx, st, bytes.NewReader(backup))
	w.NoError(err)
	w.configs[i].Store, c.Key = st, w.configs[i].Key
	if c.Genesis.Network == "" {
		c.Genesis = w.configs[i].Genesis
	}
	return recovery.Rejoin(w.ctx, st, c)
}

func withBackupsOfBothReleases(t *testing.T, script func(w *network, old bool)) {
	t.Run("new", func(t *testing.T) { underEachProtocol(t, time.Millisecond, func(w *network) { script(w, false) }) })
	t.Run("v0.10.0", func(t *testing.T) { underEachProtocol(t, time.Millisecond, func(w *network) { script(w, true) }) })
}

func TestValidatorRejoinsFromABackup(t *testing.T) {
	withBackupsOfBothReleases(t, func(w *network, old bool) {
		w.tune(func(c *wordConfig) { c.Idle = 2 * time.Second })
		w.start(0, 1, 2, 3)
		w.say(3, 2)
		w.stop(3)
		c := recovery.Config{Protocol: w.configs[3].Protocol, Stopped: env.Now(w.ctx)}
		w.ErrorIs(w.rejoin(3, w.backup(0, old), c), recovery.ErrTooOld)
		w.ErrorIs(w.tryStart(3), store.ErrRestored)

		w.pass(10 * time.Second)
		w.say(0, 3)
		own := &w.configs[3]
		own.Store = store.NewMemory()
		w.NoError(fillFromBackup(w.ctx, own.Store, bytes.NewReader(w.backup(0, old)), own.Genesis, own.Key, own.Protocol, c.Stopped))
		w.start(3)
		w.say(3, 2)
		w.True(w.within(5*time.Minute, func(tx *stm.Tx) bool { return w.statuses[3](tx).Voting }), w.status(3).Explain(nil))
		w.stop(2)
		w.say(3, 2)
	})
}

func TestAllRestartFromOneBackup(t *testing.T) {
	withBackupsOfBothReleases(t, func(w *network, old bool) {
		all := []int{0, 1, 2, 3, follower}
		w.start(all...)
		w.say(0, 4)
		w.pass(time.Second) // until the last decision is recorded
		backup := w.backup(0, old)
		w.say(0, 2)
		w.stop(all...)
		for _, i := range all {
			c := recovery.Config{Protocol: w.configs[i].Protocol, Stopped: env.Now(w.ctx), Unsafe: true, Era: 1, Follower: i == follower}
			w.NoError(w.rejoin(i, backup, c))
		}
		w.start(all...)
		w.say(follower, 1)
		w.Equal([]string{"word1", "word2", "word3", "word4", "word7"}, w.state(follower))
	})
}

// A backup can fall between a block and the record of its decision. After a restart of all, another block may take its place.
func TestRestoredGasperChainEndsWithItsDecisions(t *testing.T) {
	simulate(t, gasper.Protocol(), time.Second, func(w *network) {
		w.tune(func(c *wordConfig) { c.Retain, c.SnapshotEvery = 0, 0 })
		w.start(0, 1, 2, 3)
		w.say(0, 1)
		w.pass(time.Second)
		mixed := w.copyOf(0, false)
		w.say(0, 1)
		w.stop(0, 1, 2, 3)
		blocks := new(store.Batch)
		for e, err := range w.configs[0].Store.Scan(nil, nil) {
			w.NoError(err)
			if strings.HasPrefix(string(e.Key), disk.Prefix) {
				blocks.Put(bytes.Clone(e.Key), bytes.Clone(e.Value))
			}
		}
		_, err := mixed.Apply(w.ctx, blocks, store.Durable)
		w.NoError(err)
		w.configs[0].Store = mixed

		backup := w.backup(0, false)
		for i := range validators {
			w.NoError(w.rejoin(i, backup, recovery.Config{Protocol: gasper.Protocol(), Stopped: env.Now(w.ctx), Unsafe: true, Era: 1}))
		}
		w.start(0, 1, 2, 3)
		w.Equal([]string{"word1"}, w.state(1))
		w.say(1, 1)
	})
}

func TestOldBackupOfAnotherChainIsRefused(t *testing.T) {
	simulate(t, jolteon.Protocol(), time.Millisecond, func(w *network) {
		w.start(0, 1, 2)
		w.say(0, 2)
		backup, c := w.backup(0, true), recovery.Config{Stopped: env.Now(w.ctx)}
		w.ErrorContains(w.rejoin(3, backup, c), "set Config.Protocol")
		c.Protocol = tendermint.Protocol()
		w.ErrorIs(w.rejoin(3, backup, c), node.ErrIdentity)
		c.Protocol, c.Genesis = jolteon.Protocol(), w.configs[0].Genesis
		c.Genesis.Network = "other"
		w.ErrorIs(w.rejoin(3, backup, c), node.ErrIdentity)
		w.NoError(w.rejoin(follower, backup, recovery.Config{Follower: true}))
	})
}
