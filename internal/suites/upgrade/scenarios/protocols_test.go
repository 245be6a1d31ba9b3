//go:build wide

package scenarios

import (
	"bytes"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/gasper"
	"github.com/synodkit/synod/consensus/grandpa"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/node/recovery"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

func hostedEngine(p host.Protocol) engineMaker {
	return func(c nodeConfig, key sign.PrivateKey) (*node.Engine, error) {
		config := hosted.Config{Genesis: c.Genesis, Key: key, Store: c.Store}
		if _, traits := p.Describe(); !traits.Gadget {
			return hosted.New(p, config)
		}
		producer, err := roundRobin(c, key)
		if err != nil {
			return nil, err
		}
		return hosted.NewGadget(p, producer, config)
	}
}

func (w *world) runProtocol(p host.Protocol) []*chainNode {
	nodes := w.newChain(3, 0)
	for i, n := range nodes {
		n.config.K, n.engine = 200, hostedEngine(p)
		n.config.Dial = []string{nodes[(i+1)%len(nodes)].name}
		w.NoError(n.start())
	}
	nodes[0].finalizeNewBlocks()
	return nodes
}

func (n *chainNode) finalizeNewBlocks() {
	goal := n.height() + 5
	n.world.NoError(stm.Await(n.world.within(3*time.Minute), func(tx *stm.Tx) bool { return n.Finalized(tx).BlockNo >= goal }))
}

// restore gives a stopped node a copy of another store.
func (n *chainNode) restore(from store.Store, c recovery.Config) {
	w := n.world
	var checkpoint bytes.Buffer
	_, err := store.WriteCheckpoint(w.ctx, &checkpoint, from)
	w.NoError(err)
	n.config.Store = store.NewMemory()
	_, err = store.Restore(w.ctx, n.config.Store, &checkpoint)
	w.NoError(err)
	c.Genesis, c.Key = n.config.Genesis, n.key
	w.NoError(recovery.Rejoin(w.ctx, n.config.Store, c))
}

func TestRaftMemberRejoinsFromAnotherStore(t *testing.T) {
	simulate(t, func(w *world) {
		p := raft.Protocol()
		nodes := w.runProtocol(p)
		nodes[2].stop()
		stopped := env.Now(w.ctx)
		w.sleep(20 * time.Second)
		nodes[2].restore(nodes[0].config.Store, recovery.Config{Protocol: p, Stopped: stopped})
		w.NoError(nodes[2].start())
		nodes[1].stop()
		nodes[2].finalizeNewBlocks()
	})
}

func TestFinalityProtocolsResumeFromABackup(t *testing.T) {
	shortEpochs, err := gasper.New(gasper.Config{SlotsPerEpoch: 3})
	require.NoError(t, err)
	for name, p := range map[string]host.Protocol{"gasper": shortEpochs, "grandpa": grandpa.Protocol()} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(w *world) {
				nodes := w.runProtocol(p)
				for _, n := range nodes {
					n.stop()
				}
				backup := nodes[0].config.Store
				for _, n := range nodes {
					n.restore(backup, recovery.Config{Protocol: p, Stopped: env.Now(w.ctx), Unsafe: true, Era: 1})
					w.NoError(n.start())
				}
				nodes[0].finalizeNewBlocks()
			})
		})
	}
}

func TestAllMembersAreRestoredTwiceFromOneBackup(t *testing.T) {
	dir := t.TempDir()
	simulate(t, func(w *world) {
		p := grandpa.Protocol()
		nodes := w.runProtocol(p)
		backup := nodes[0].config.Store
		for _, era := range []uint64{1, 2} {
			for _, n := range nodes {
				n.stop()
			}
			for _, n := range nodes {
				file := filepath.Join(dir, n.key.Public().String())
				n.restore(backup, recovery.Config{Protocol: p, Stopped: env.Now(w.ctx), Unsafe: true, Era: era, GuardFile: file})
				_, err := recovery.OpenGuard(w.ctx, file, n.config.Store, n.key.Public())
				w.NoError(err)
				w.NoError(n.start())
			}
			nodes[0].finalizeNewBlocks()
		}
	})
}

func TestReplacedRulesOfRaftAreNotIgnored(t *testing.T) {
	simulate(t, func(w *world) {
		p := raft.Protocol()
		p.Table = func(replog.Setup) rule.Table[*raft.Server] { return rule.Table[*raft.Server]{} }
		n := w.newChain(1, 0)[0]
		n.engine = hostedEngine(p)
		w.ErrorIs(n.start(), host.ErrConfig)
	})
}
