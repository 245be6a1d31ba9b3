package service

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/synodkit/synod/consensus/host"
)

func TestRetainedKeysAreBounded(t *testing.T) {
	for _, durable := range []bool{false, true} {
		everyProtocol(t, func(w *world) {
			w.durable, w.config.KeyRetention, w.config.KeysMax = durable, time.Minute, 2
			members := w.cluster()
			client := w.admin(members...)
			once := func(key string) error { return second(client.ProposeOnce(w.ctx, key, increment{Name: "n"})) }
			w.NoError(once("a"))
			w.NoError(once("b"))
			for _, m := range members {
				w.NoError(m.Snapshot(w.ctx))
				w.deploy(nil, m)
			}
			w.ErrorIs(once("c"), ErrTooManyKeys)
			w.NoError(once("a"))
			w.Equal(3, w.add(client, 1))
			w.sleep(time.Minute)
			w.NoError(once("c"))
			w.NoError(once("a"), "it is still among the last sessions")
			w.Equal(4, members[1].read())
		})
	}
}

func TestMembersWithDifferentRetentionsAgree(t *testing.T) {
	forProtocols(t, []string{"raft", "smartbft"}, func(t *testing.T, p host.Protocol) {
		simulate(t, 1, p, func(w *world) {
			members := w.founders()
			for i, m := range members {
				m.config.KeyRetention = time.Duration(i) * time.Hour
				w.NoError(m.start())
			}
			w.sleep(3 * time.Second)
			limit := time.Minute
			if name, _ := p.Describe(); name == "smartbft" { // no voter waits for its timer to forward the request
				limit = 250 * time.Millisecond
			}
			client, _ := w.client(WriteAccess, ClientConfig{Peers: addressesOf(members...), Quorum: w.byzantine()})
			for i, m := range members {
				if !w.byzantine() {
					w.NoError(m.TransferLeadership(w.ctx, m.id))
				}
				w.NoError(second(m.ProposeOnce(w.ctx, fmt.Sprint("own", i), increment{Name: "n"})))
				w.NoError(w.within(limit, func(ctx context.Context) error {
					return second(client.ProposeOnce(ctx, fmt.Sprint("remote", i), increment{Name: "n"}))
				}))
			}
			for i, m := range members {
				w.Equal(2*len(members), m.read())
				records := m.group.(*group).applier.sessions.Records()
				w.Equal(members[0].group.(*group).applier.sessions.Records(), records)
				left := time.Duration(max(records[2*i].Until, m.group.(*group).applier.now) - m.group.(*group).applier.now)
				want := m.config.KeyRetention
				if w.byzantine() { // the highest settings may be those of faulty voters
					want = min(want, members[len(members)-m.group.(*group).witnesses(len(members))].config.KeyRetention)
				}
				w.Equal(want, left.Round(time.Hour))
			}
		})
	})
}
