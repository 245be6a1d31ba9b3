//go:build wide

package scenarios

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/p2p/statesync"
	"github.com/synodkit/synod/sim/simnet"
)

// prunedChain returns a running validator that has pruned, a stopped archive and a new node.
func (w *world) prunedChain() (archive, fresh *chainNode) {
	nodes := w.newChain(1, 2)
	validator, archive, fresh := nodes[0], nodes[1], nodes[2]
	validator.config.Retain = 30
	archive.config.Dial = []string{validator.name}
	fresh.config.Dial = []string{validator.name}
	w.NoError(errors.Join(validator.start(), archive.start()))
	archive.reach(80)
	w.Greater(query(w, validator.Chain().Base).BlockNo, chain.BlockNo(1))
	archive.stop()
	return archive, fresh
}

func TestNewArchiveWaitsForThePeerWithAllBlocks(t *testing.T) {
	simulate(t, func(w *world) {
		archive, fresh := w.prunedChain()
		fresh.config.Dial = append(fresh.config.Dial, archive.name)
		w.NoError(fresh.start())
		w.sleep(10 * time.Second)
		w.NoError(archive.start())
		fresh.reach(130)
		w.Zero(query(w, fresh.Chain().Base).BlockNo)
	})
}

func TestNewNodeTakesASnapshotIfNoPeerHasAllBlocks(t *testing.T) {
	for limit, absent := range map[time.Duration][]string{10 * time.Second: nil, time.Minute: {"absent"}} {
		simulate(t, func(w *world) {
			_, fresh := w.prunedChain()
			fresh.config.Dial = append(fresh.config.Dial, absent...)
			w.NoError(fresh.start())
			w.sleep(limit)
			w.Greater(fresh.height(), chain.BlockNo(80))
		})
	}
}

// flakyNetwork loses the connection at the first attempts to fetch a state.
type flakyNetwork struct {
	*simnet.Node
	failures int
}

func (n *flakyNetwork) Open(ctx context.Context, peer p2p.PeerID, protocol string) (p2p.Stream, error) {
	if protocol == statesync.Protocol().ID() && n.failures > 0 {
		n.failures--
		return nil, p2p.ErrGone
	}
	return n.Node.Open(ctx, peer, protocol)
}

func (w *world) joinAfter(failures int) error {
	_, fresh := w.prunedChain()
	network, err := w.net.Join(w.ctx, p2p.PeerID(fresh.name), simnet.NodeConfig{})
	w.NoError(err)
	defer network.Leave()
	fresh.config.Network, fresh.config.Peers = &flakyNetwork{network, failures}, peers.NewLedger(peers.Config{})
	fresh.config.Engine, err = fresh.engine(fresh.config, fresh.key)
	w.NoError(err)
	_, err = node.Join(w.within(20*time.Second), fresh.config)
	return err
}

func TestJoinWithADeadlineSaysThatNoPeerHadAState(t *testing.T) {
	simulate(t, func(w *world) { w.ErrorIs(w.joinAfter(1000), node.ErrNotJoined) })
}

func TestJoinRetriesUntilItsDeadline(t *testing.T) {
	simulate(t, func(w *world) { w.NoError(w.joinAfter(2)) })
	simulate(t, func(w *world) { w.ErrorIs(w.joinAfter(1000), context.DeadlineExceeded) })
}
