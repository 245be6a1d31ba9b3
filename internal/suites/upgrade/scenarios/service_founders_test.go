//go:build wide

package scenarios

import (
	"errors"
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

// removeFirstFounder asks the members in turn, since a Byzantine service needs the approval of several.
func (w *world) removeFirstFounder(members ...*member) {
	change := service.MemberChange{Remove: []service.ID{service.IDOf(keyOf(0).Public())}}
	for _, m := range members {
		if err := m.ChangeMembers(w.soon(), change); !errors.Is(err, service.ErrNeedsApproval) {
			w.NoError(err)
			return
		}
	}
}

func TestServiceStartsOnceAFounderWithTooFewPeersIsRemoved(t *testing.T) {
	for _, listed := range []int{1, 2} {
		simulate(t, func(w *world) {
			w.startFounder(raft.Protocol(), 0, listed)
			w.startFounder(raft.Protocol(), 1, 3)
			last := w.startFounder(raft.Protocol(), 2, 3)
			w.sleep(10 * time.Second)
			w.removeFirstFounder(last)
			w.Equal(1, last.deposit("alice"))
		})
	}
}

func TestByzantineServiceStartsOnceAFounderThatRunsAloneIsRemoved(t *testing.T) {
	simulate(t, func(w *world) {
		w.startFounder(tendermint.Protocol(), 0, 1).deposit("alice")
		var others []*member
		for i := 1; i < 4; i++ {
			others = append(others, w.startFounder(tendermint.Protocol(), i, 4))
		}
		w.sleep(10 * time.Second)
		w.removeFirstFounder(others...)
		w.Equal(1, others[2].deposit("alice"))
	})
}
