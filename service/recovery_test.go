package service

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/registry"
)

// recoverCount fences the survivors, restores their most recent backup, and returns its count.
func (w *world) recoverCount(survivors []*testMember) int {
	latest := survivors[0]
	for _, m := range survivors {
		w.NoError(m.Fence(w.ctx))
		if m.status().Applied > latest.status().Applied {
			latest = m
		}
	}
	heir := w.newMember()
	w.NoError(heir.restore("second", latest.backup()))
	return heir.read()
}

// The survivors stop receiving a while after a command is sent. The first delays at which it is still
// acknowledged leave them with the least.
func TestWhichAcknowledgedCommandsARecoveryKeeps(t *testing.T) {
	forProtocols(t, oneOfEachShape(), func(t *testing.T, p host.Protocol) {
		name, traits := p.Describe()
		for _, quorum := range []bool{false, true} {
			if quorum && !(traits.Byzantine && long.On()) {
				continue
			}
			acknowledged, lost := 0, 0
			for delay := 2 * time.Millisecond; delay < time.Second && acknowledged < long.N(1, 3); delay += 5 * time.Millisecond {
				simulate(t, 1, p, func(w *world) {
					members := w.cluster()
					gone, survivors, client := members[:len(members)/2], members[len(members)/2:], members[0].Client
					if quorum {
						client, _ = w.client(WriteAccess, ClientConfig{Peers: addressesOf(members...), Quorum: true})
					}
					w.add(client, 1)
					w.sleep(time.Second / 2)
					write := registry.Fork(w.scope, "write", func(context.Context) (error, error) {
						return w.within(time.Second, func(ctx context.Context) error { return second(client.Propose(ctx, increment{Name: "n"})) }), nil
					})
					w.sleep(delay)
					for _, to := range survivors {
						for _, from := range members {
							if from != to {
								w.NoError(w.net.Clog(w.ctx, from.id, to.id))
							}
						}
					}
					if err := errors.Join(write.Wait(w.ctx)); err != nil {
						return
					}
					for _, m := range gone {
						m.crash()
					}
					if acknowledged++; w.recoverCount(survivors) < 2 {
						lost++
					}
				})
			}
			switch t.Logf("quorum client %t: %d of %d lost", quorum, lost, acknowledged); {
			case acknowledged == 0:
				t.Error("no command was acknowledged")
			case lost > 0 && (traits.Log || quorum):
				t.Error("an acknowledged command is lost")
			case lost == 0 && name == "tendermint" && !quorum:
				t.Error("the limit that the guide states does not show")
			}
		}
	})
}
