//go:build wide

package scenarios

import (
	"testing"
	"time"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/sim/simdisk"
)

// startFounder starts the member with key i, whose Peers are those with the first so many keys.
func (w *world) startFounder(p host.Protocol, i, listed int) *member {
	m := &member{process: process{world: w}, key: keyOf(i), config: service.Config{Protocol: p}, program: plainBank}
	for peer := range listed {
		m.config.Peers = append(m.config.Peers, string(service.IDOf(keyOf(peer).Public())))
	}
	m.disk = simdisk.New(simdisk.Config{SyncTime: time.Millisecond})
	m.start()
	return m
}

func TestServiceStartsBesideAFounderWithTooFewPeers(t *testing.T) {
	for _, listed := range []int{1, 2} {
		simulate(t, func(w *world) {
			w.startFounder(raft.Protocol(), 0, listed)
			w.startFounder(raft.Protocol(), 1, 3)
			last := w.startFounder(raft.Protocol(), 2, 3)
			w.sleep(10 * time.Second)
			w.Equal(1, last.deposit("alice"))
		})
	}
}

func TestByzantineServiceStartsBesideAFounderThatRunsAlone(t *testing.T) {
	simulate(t, func(w *world) {
		w.startFounder(tendermint.Protocol(), 0, 1).deposit("alice")
		w.startFounder(tendermint.Protocol(), 1, 4)
		w.startFounder(tendermint.Protocol(), 2, 4)
		last := w.startFounder(tendermint.Protocol(), 3, 4)
		w.sleep(10 * time.Second)
		w.Equal(1, last.deposit("alice"))
	})
}
