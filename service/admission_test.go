package service

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/service/internal/session"
)

func TestPrematureClientStopsNobody(t *testing.T) {
	everyProtocol(t, func(w *world) {
		w.program = jobs1(atVersion(0))
		members := w.cluster()
		client, premature := clientOf[job2](members...), []job2{{TTL: 86400}, {Priority: 1}, {After: new(0)}}
		for _, m := range members {
			w.NoError(registry.Run(w.ctx, func(_ context.Context, s *registry.Scope) error {
				for _, c := range premature { // they share batches with good commands
					s.Go("bad", func(ctx context.Context) error { w.ErrorIs(second(client.Propose(ctx, c)), ErrRejected); return nil })
					s.Go("good", func(ctx context.Context) error { return second(client.Propose(ctx, job2{Name: "a", TTL: 1})) })
				}
				return nil
			}))
			w.ErrorContains(second(client.ProposeOnce(w.ctx, "key", premature[1])), `service.job1 has no field "Priority"`)
			w.deploy(jobs2(atVersion(0)), m)
			if !w.byzantine() {
				w.NoError(client.TransferLeadership(w.ctx, m.id))
			}
		}
		w.NoError(second(client.ProposeOnce(w.ctx, "key", premature[1])), "a refusal does not use up the key")
		w.EqualValues(3*len(members)+2, send(w, client, premature[0]).Index)
		w.expectValue("", "{ 86400 0 <nil>}", members...)
		w.expectHealthy(members...)
	})
}

func TestMemberStopsAtACommandThatItCannotDecode(t *testing.T) {
	everyProtocol(t, func(w *world) {
		w.noSnapshots()
		w.program = jobs2(atVersion(0))
		members := w.cluster()
		client, old := clientOf[job2](members[0]), members[2]
		send(w, client, job2{Name: "readable"})
		old.crash()
		send(w, client, job2{Name: "a", TTL: 86400})
		for range 10 {
			send(w, client, job2{Name: "readable"})
		}
		for range 2 { // live, and in replay
			err := old.failureWith(jobs1(atVersion(0)))
			w.ErrorIs(err, ErrIncompatible)
			w.ErrorContains(err, "command 2 cannot be decoded as service.job1")
			w.ErrorContains(err, "overflows uint16")
			w.deploy(w.program, old)
			w.expectValue("a", "{a 86400 0 <nil>}", members...)
		}
	})
}

func TestKeySurvivesAnAddedField(t *testing.T) {
	everyProtocol(t, func(w *world) {
		w.program = jobs1(atVersion(1))
		members := w.cluster()
		first, err := clientOf[job1](members...).ProposeOnce(w.ctx, "key", job1{Name: "a"})
		w.NoError(err)
		client := clientOf[job2](members...)
		for _, m := range members {
			w.deploy(jobs2(atVersion(2)), m)
			again, err := client.ProposeOnce(w.ctx, "key", job2{Name: "a"})
			w.NoError(err)
			w.Equal(first, again)
		}
		w.ErrorIs(second(client.ProposeOnce(w.ctx, "key", job2{Name: "a", After: new(0)})), ErrKeyReused)
	})
}

func TestEntryBehindAnActivationIsNotApplied(t *testing.T) {
	simulate(t, 1, raft.Protocol(), func(w *world) {
		w.program = jobs1(atVersion(2))
		members := w.cluster()
		client, batch := clientOf[job1](members...), session.Batch{Commands: [][]byte{{0xff}}}
		send(w, client, job1{})
		for _, raw := range [][]byte{batch.Encode(), logEntry{level: atVersion(1), batch: batch}.encode()} {
			outcome, err := members[0].group.(*group).view.host.Load(w.ctx).Log().Propose(w.ctx, raw)
			w.NoError(err)
			w.Empty(outcome)
		}
		w.EqualValues(2, send(w, client, job1{}).Index)
	})
}

func TestFaultyMemberCannotStopTheOthers(t *testing.T) {
	simulate(t, 1, tendermint.Protocol(), func(w *world) {
		w.program = jobs2(atVersion(1))
		members := w.cluster()
		client, faulty := clientOf[job2](members[0]), members[3]
		began := send(w, client, job2{}).Now

		lie := statement{author: faulty.id, supported: atVersion(9), ready: atVersion(9), first: 1 << 60, stamp: 1 << 62}
		lie.signature = faulty.group.(*group).runner.signer.Load(w.ctx).sign(lie.content())
		forged := lie
		forged.author = members[1].id
		for _, statements := range [][]statement{{lie}, {lie, lie}, {lie, forged}, {lie, members[1].group.(*group).announcer.announce(w.ctx).statement}} {
			w.NoError(second(faulty.blocks().submitter.decide(w.ctx, barrierItem, attestation{atVersion(9), statements}.encode())))
		}
		outcome, err := faulty.blocks().submitter.decide(w.ctx, batchItem, session.Batch{Admitted: true, Commands: [][]byte{{0xff}}}.Encode())
		w.NoError(err)
		w.Contains(string(outcome), wrongTypeText)
		after := send(w, client, job2{})
		w.EqualValues(1, after.Version)
		w.WithinDuration(began, after.Now, time.Minute)

		faulty.doomed = true
		faulty.group.(*group).build.commands, faulty.group.(*group).build.digest = mustSchema[bool](), 1 // it refuses every command
		w.sleep(3 * time.Second)
		w.NoError(errors.Join(second(client.Propose(w.ctx, job2{})), members[1].Barrier(w.ctx)))
	})
}
