package service

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/service/internal/session"
	"github.com/synodkit/synod/service/internal/wire"
	"github.com/synodkit/synod/stm"
)

// ownCounter admits only increments of the counter that has the caller's name.
func ownCounter(peer ID, c increment) error {
	if c.Name == "panic" {
		panic("a bug")
	}
	if c.Name != string(peer) {
		return errors.New("not your counter")
	}
	return nil
}

// clientConfigs returns the ways to reach a cluster: through one follower, and under BFT through all voters.
func (w *world) clientConfigs(members []*testMember) []ClientConfig {
	configs := []ClientConfig{{Peers: addressesOf(members[1]), Pinned: true}}
	if w.byzantine() {
		configs = append(configs, ClientConfig{Peers: addressesOf(members...), Quorum: true})
	}
	return configs
}

func TestAdmitDeniesOnlyTheForeignCommands(t *testing.T) {
	everyProtocol(t, func(w *world) {
		w.config.Admit = AdmitFunc(ownCounter)
		members := w.cluster()
		for _, c := range w.clientConfigs(members) {
			client, id := w.client(WriteAccess, c)
			w.NoError(registry.Run(w.ctx, func(_ context.Context, s *registry.Scope) error {
				for _, name := range []string{"n", "panic", "n", "n"} { // they share batches
					s.Go("own", func(ctx context.Context) error { return second(client.Propose(ctx, increment{Name: string(id)})) })
					s.Go("foreign", func(ctx context.Context) error {
						_, err := client.Propose(ctx, increment{Name: name})
						w.ErrorIs(err, ErrDenied)
						w.NotErrorIs(err, ErrUncertain)
						return nil
					})
				}
				return nil
			}))
			w.ErrorContains(second(client.ProposeOnce(w.ctx, string(id), increment{Name: "n"})), "not your counter")
			result, err := client.ProposeOnce(w.ctx, string(id), increment{Name: string(id)})
			w.NoError(err)
			w.Equal(5, result.Count)
		}
		w.Equal(1, w.add(members[1].Client, 1), "members pass unchecked")
	})
}

func TestCallerGetsNoResultOfAnother(t *testing.T) {
	everyProtocol(t, func(w *world) {
		w.config.Admit = AdmitFunc(ownCounter)
		members := w.cluster()
		theirs := increment{Name: "n"}
		w.NoError(second(members[0].ProposeOnce(w.ctx, "key", theirs)))
		for _, c := range w.clientConfigs(members) {
			client, id := w.client(WriteAccess, c)
			own := increment{Name: string(id)}
			w.ErrorIs(second(client.ProposeOnce(w.ctx, "key", theirs)), ErrDenied)
			w.ErrorIs(second(client.ProposeOnce(w.ctx, "key", own)), ErrKeyReused)

			encode := func(c increment) [][]byte {
				raw, err := client.codecs.encodeCommand(c, 1000)
				w.NoError(err)
				return [][]byte{raw}
			}
			propose := func(b session.Batch) error {
				return second(client.sender.call(w.ctx, wire.Request{Op: wire.Propose, Forwarded: true, Body: b.Encode()}))
			}
			stored := members[0].group.(*group).applier.locked.sessions.Records()[0]
			for _, keyed := range []bool{false, true} {
				w.ErrorIs(propose(session.Batch{Session: stored.Session, Sequence: stored.Sequence, Keyed: keyed, Commands: encode(own)}), ErrInvalid)
			}
			w.ErrorIs(propose(session.Batch{Admitted: true, Commands: encode(own)}), ErrInvalid)
			w.ErrorIs(propose(session.Batch{Commands: encode(theirs)}), ErrDenied)
		}
	})
}

func TestQuorumClientSplitsNoBatchThatOneVoterAdmits(t *testing.T) {
	everyByzantine(t, func(w *world) {
		w.config.Admit = AdmitFunc(ownCounter)
		members := w.cluster()
		members[0].config.Admit = Admitter{}
		w.deploy(nil, members[0])
		client, id := w.client(WriteAccess, ClientConfig{Peers: addressesOf(members...), Quorum: true})
		w.NoError(registry.Run(w.ctx, func(_ context.Context, s *registry.Scope) error {
			for _, name := range []string{"n", string(id)} {
				s.Go("caller", func(ctx context.Context) error {
					w.ErrorIs(second(client.Propose(ctx, increment{Name: name})), ErrUncertain)
					return nil
				})
			}
			return nil
		}))
	})
}

func TestCallerSettingsAreValidated(t *testing.T) {
	simulate(t, 1, raft.Protocol(), func(w *world) {
		refuses := func(c Config, text string) {
			w.config = c
			err := w.founders()[0].start()
			w.ErrorIs(err, ErrConfig)
			w.ErrorContains(err, text)
		}
		p := w.config.Protocol
		refuses(Config{Protocol: p, Admit: AdmitFunc(func(ID, string) error { return nil })}, "Admit takes a string")
		refuses(Config{Protocol: p, KeyRetention: -time.Second}, "KeyRetention is -1s")
		refuses(Config{Protocol: p, KeysMax: 1 << 25}, "KeysMax is 33554432")
	})
}

const whoQuery Query[threshold, ID] = "who"

// openWhoTally is a tally whose whoQuery returns the caller once a counter is high enough. A caller loses its
// access when the counter with its name is raised.
func openWhoTally(ctx context.Context, s *registry.Scope, c Config) (*group, error) {
	m := memoryTally{NewMap[string, int]()}
	c.Queries = []Handler{whoQuery.HandleFrom(func(tx *stm.Tx, peer ID, q threshold) (ID, error) {
		if m.count(tx, string(peer)) > 0 {
			return "", fmt.Errorf("%w: revoked", ErrDenied)
		}
		tx.Check(m.count(tx, q.Name) >= q.AtLeast)
		if q.Name == "panic" {
			panic("a bug")
		}
		return peer, nil
	})}
	r, err := Open(ctx, s, c, m)
	if err != nil {
		return nil, err
	}
	return r.group.(*group), nil
}

func TestHandlerKnowsItsCaller(t *testing.T) {
	everyProtocol(t, func(w *world) {
		w.program = openWhoTally
		members := w.cluster()
		expect := func(want ID, c Caller) {
			got, err := whoQuery.Ask(w.ctx, c, threshold{})
			w.NoError(err)
			w.Equal(want, got)
		}
		expect(members[1].id, members[1])
		for _, c := range w.clientConfigs(members) {
			client, id := w.client(WriteAccess, c)
			expect(id, client)
			single := w.watch(client, "never")
			w.sleep(time.Second)
			w.useUpWatchStreams(client)
			bundled, failing := w.watch(client, "never"), w.watch(client, "panic")
			w.sleep(time.Second)
			w.NoError(second(client.Propose(w.ctx, increment{Name: "panic"})))
			w.ErrorContains(w.endsSoon(failing), "panicked")
			w.NoError(second(client.Propose(w.ctx, increment{Name: string(id)})))
			w.ErrorIs(w.endsSoon(single), ErrDenied)
			w.ErrorIs(w.endsSoon(bundled), ErrDenied)
		}
	})
}

func TestReadOnlyLearner(t *testing.T) {
	everyProtocol(t, func(w *world) {
		w.config.ReadOnlyLearners = true
		members := w.cluster()
		admin, learner := w.admin(members...), w.joiner(members...)
		w.access[learner.id] = AdminAccess
		w.NoError(admin.ChangeMembers(w.ctx, MemberChange{AddLearners: addressesOf(learner)}))
		promotion := MemberChange{Promote: []ID{learner.id}}
		write := func(ctx context.Context) error { return second(learner.Propose(ctx, increment{Name: "n"})) }
		w.ErrorIs(write(w.ctx), ErrDenied)
		w.ErrorIs(learner.ChangeMembers(w.ctx, promotion), ErrDenied)
		w.ErrorIs(learner.TransferLeadership(w.ctx, members[1].id), ErrDenied)

		confined, _ := w.client(WriteAccess, ClientConfig{Peers: addressesOf(learner), Pinned: true})
		w.ErrorIs(second(confined.Propose(w.ctx, increment{Name: "n"})), ErrDenied)
		free, _ := w.client(WriteAccess, ClientConfig{Peers: addressesOf(learner, members[1]), Pinned: true})
		w.Equal(1, w.add(free, 1))
		w.NoError(second(countQuery.Ask(w.ctx, confined, threshold{"n", 1})))

		learner.config.ReadOnlyLearners = false // the voters enforce it
		w.deploy(nil, learner)
		w.Error(w.within(10*time.Second, write))
		for _, op := range []wire.Op{wire.Propose, wire.Change, wire.Transfer} {
			for _, m := range members[:2] {
				w.ErrorIs(second(learner.group.(*group).links.ask(w.ctx, m.id, wire.Request{Op: op, Within: time.Minute})), ErrDenied)
			}
		}
		w.Equal(1, learner.read())

		learner.config.ReadOnlyLearners = true
		w.deploy(nil, learner)
		w.NoError(admin.ChangeMembers(w.ctx, promotion))
		w.Equal(2, w.add(learner.Client, 1))
	})
}
