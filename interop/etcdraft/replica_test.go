package etcdraft

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/machine"
	"github.com/synodkit/synod/store"
)

const (
	electionTicks = 5
	stateKey      = "state"
)

func entryKey(index uint64) []byte { return binary.BigEndian.AppendUint64([]byte("log/"), index) }

// replica is a machine.Machine. A member's Raft ID is its place in members, from 1.
type replica struct {
	*raft.RawNode
	members []p2p.PeerID
	log     *raft.MemoryStorage // a copy of what is in the store
	apply   func(*raftpb.Entry)

	rand          *rand.Rand
	idle, timeout int // in ticks
}

func restore(ctx context.Context, st store.Store, members []p2p.PeerID, self int, apply func(*raftpb.Entry)) (r *replica, err error) {
	r = &replica{members: members, log: raft.NewMemoryStorage(), apply: apply, rand: rand.New(rand.NewPCG(env.Rand(ctx).Uint64(), 0))}
	first := &raftpb.SnapshotMetadata{Index: new(uint64(1)), Term: new(uint64(0)), ConfState: new(raftpb.ConfState)}
	for i := range members {
		first.ConfState.Voters = append(first.ConfState.Voters, uint64(i+1))
	}
	if err := r.log.ApplySnapshot(&raftpb.Snapshot{Metadata: first}); err != nil {
		return nil, err
	}
	for stored, err := range st.Scan(nil, nil) {
		if err == nil {
			err = r.load(stored)
		}
		if err != nil {
			return nil, err
		}
	}
	r.resetTimer()
	r.RawNode, err = raft.NewRawNode(&raft.Config{
		ID: uint64(self + 1), Storage: r.log, ElectionTick: electionTicks, HeartbeatTick: 1, PreVote: true, CheckQuorum: true,
		MaxSizePerMsg: 1 << 16, MaxInflightMsgs: 64, Logger: &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)},
	})
	return r, err
}

func (r *replica) load(stored store.Entry) error {
	if string(stored.Key) == stateKey {
		state := new(raftpb.HardState)
		return errors.Join(proto.Unmarshal(stored.Value, state), r.log.SetHardState(state))
	}
	entry := new(raftpb.Entry)
	if err := proto.Unmarshal(stored.Value, entry); err != nil {
		return err
	}
	return r.log.Append([]*raftpb.Entry{entry})
}

func (r *replica) resetTimer() { r.idle, r.timeout = 0, electionTicks+1+r.rand.IntN(electionTicks) }

func (r *replica) Receive(from p2p.PeerID, message []byte) error {
	m, sender := new(raftpb.Message), uint64(slices.Index(r.members, from)+1)
	if err := proto.Unmarshal(message, m); err != nil {
		return err
	}
	if m.GetFrom() != sender && m.GetType() != raftpb.MsgProp { // proposals are forwarded
		return fmt.Errorf("member %d sent a message of member %d", sender, m.GetFrom())
	}
	term := r.BasicStatus().GetTerm()
	err := r.Step(m)
	leads := m.GetType() == raftpb.MsgApp || m.GetType() == raftpb.MsgHeartbeat
	if now := r.BasicStatus(); now.GetTerm() != term || leads && now.Lead == sender {
		r.resetTimer()
	}
	return err
}

// Tick keeps RawNode's own random timeout from being used.
func (r *replica) Tick() {
	switch r.idle++; {
	case r.BasicStatus().RaftState == raft.StateLeader:
		r.idle = 0
		r.RawNode.Tick()
	case r.idle == electionTicks:
		_ = r.ForgetLeader() // ends the leader's lease, as RawNode's ticks would
	case r.idle >= r.timeout:
		r.resetTimer()
		_ = r.Campaign() // a voter's campaign always starts
	}
}

func (r *replica) Output() (out machine.Output, err error) {
	if !r.HasReady() {
		return out, nil
	}
	ready := r.Ready()
	encode := func(m proto.Message) []byte {
		raw, failed := proto.Marshal(m)
		err = errors.Join(err, failed)
		return raw
	}
	out.Writes = new(store.Batch)
	if !raft.IsEmptyHardState(ready.HardState) {
		out.Writes.Put([]byte(stateKey), encode(ready.HardState))
	}
	for last, _ := r.log.LastIndex(); len(ready.Entries) > 0 && last >= ready.Entries[0].GetIndex(); last-- {
		out.Writes.Delete(entryKey(last)) // a new leader has replaced it
	}
	for _, entry := range ready.Entries {
		out.Writes.Put(entryKey(entry.GetIndex()), encode(entry))
	}
	for _, m := range ready.Messages {
		out.Messages = append(out.Messages, machine.Message{To: r.members[m.GetTo()-1], Body: encode(m)})
	}
	out.Then = func(context.Context) error {
		for _, entry := range ready.CommittedEntries {
			r.apply(entry)
		}
		err := r.log.Append(ready.Entries)
		r.Advance(ready)
		return err
	}
	return out, err
}
