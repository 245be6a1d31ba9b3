package service

import (
	"context"
	"encoding/hex"
	"errors"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/service/internal/session"
	"github.com/synodkit/synod/service/internal/wire"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

func (m *testMember) logOrderer() *logOrderer { return m.components().orderer.(*logOrderer) }

func (m *testMember) height() uint64 { return peek(m.world.ctx, m.components().view.height) }

// holdEntry has a leader keep its next entry open for a time, unless that becomes full.
func (m *testMember) holdEntry(d time.Duration) {
	merger := m.logOrderer().merger
	merger.waitMax = d
	set(m.world.ctx, merger.crowd, crowd{batches: math.MaxInt, loaded: true, until: env.Now(m.world.ctx).Add(d)})
}

// concurrently makes n calls at once, and waits for all of them.
func (w *world) concurrently(n int, call func(i int)) {
	ids := make([]ID, n)
	for i := range ids {
		ids[i] = ID(strconv.Itoa(i))
	}
	gather(w.ctx, ids, nil, func(_ context.Context, id ID) (struct{}, bool) {
		call(slices.Index(ids, id))
		return struct{}{}, false
	})
}

// connected returns clients with their own connections, which have found the leader.
func (w *world) connected(n int, members ...*testMember) []*Client[increment, counted] {
	clients := make([]*Client[increment, counted], n)
	for i := range clients {
		clients[i] = w.admin(members...)
	}
	w.concurrently(n, func(i int) { w.NoError(second(clients[i].Propose(w.ctx, increment{Name: "first"}))) })
	return clients
}

// addInTurn has each client increment a counter of its own, and checks every result.
func (w *world) addInTurn(clients []*Client[increment, counted], name string, rounds int) {
	w.concurrently(len(clients), func(i int) {
		for round := range rounds {
			result, err := clients[i].Propose(w.ctx, increment{Name: name + strconv.Itoa(i)})
			w.NoError(err)
			w.Equal(round+1, result.Count)
		}
	})
}

// traceApplies starts members, and returns the map that collects their events.
func (w *world) traceApplies(members []*testMember) map[ID][]ApplyEvent {
	events := map[ID][]ApplyEvent{}
	for _, m := range members {
		m.config.Trace.Apply = func(_ context.Context, e ApplyEvent) { events[m.id] = append(events[m.id], e) }
		w.NoError(m.start())
	}
	return events
}

func (w *world) leaderAmong(members []*testMember) *testMember {
	w.NoError(members[0].Barrier(w.ctx))
	return members[slices.IndexFunc(members, func(m *testMember) bool { return m.id == members[0].status().Leader })]
}

func (m *testMember) expectNoBacklog() {
	b := m.components().throttle.backlog.Load(m.world.ctx)
	m.world.Equal([]int{0, 0, 0}, []int{b.batches, b.commands, int(b.bytes)})
}

func TestRequestsOfAnEntryHaveTheirOwnFates(t *testing.T) {
	everyLog(t, func(w *world) {
		w.noSnapshots()
		members := w.founders()
		events := w.traceApplies(members)
		leader := w.leaderAmong(members)
		c := w.connected(8, members...)
		stranger := clientOf[job2](members...)
		height, first := leader.height(), leader.status().Commands
		var counts [8]int
		propose := func(ctx context.Context, i int, key, name string) (err error) {
			var result counted
			if key == "" {
				result, err = c[i].Propose(ctx, increment{Name: name})
			} else {
				result, err = c[i].ProposeOnce(ctx, key, increment{Name: name})
			}
			counts[i] = result.Count
			return err
		}
		calls := []func(){
			func() { w.NoError(propose(w.ctx, 0, "", "n")) },
			func() { w.NoError(propose(w.ctx, 1, "", "n")) },
			func() { w.ErrorIs(propose(w.ctx, 2, "", ""), ErrRejected) },
			func() { w.NoError(propose(w.ctx, 3, "key", "once")) },
			func() { w.NoError(propose(w.ctx, 4, "key", "once")) },
			func() { w.sleep(50 * time.Millisecond); w.ErrorIs(propose(w.ctx, 5, "key", "other"), ErrKeyReused) },
			func() { w.ErrorIs(second(stranger.Propose(w.ctx, job2{Priority: 1})), ErrUnknownCommand) },
			func() {
				w.ErrorIs(w.within(100*time.Millisecond, func(ctx context.Context) error {
					return second(leader.ProposeOnce(ctx, "impatient", increment{Name: "impatient"}))
				}), ErrUncertain)
				w.Equal(6, leader.components().throttle.backlog.Load(w.ctx).batches, "it has left the backlog")
			},
		}
		leader.holdEntry(time.Second)
		w.concurrently(len(calls), func(i int) { calls[i]() })

		w.Equal(height+1, leader.height())
		w.ElementsMatch([]int{1, 2}, counts[:2])
		w.Equal([]int{1, 1}, counts[3:5])
		last := events[leader.id][len(events[leader.id])-1]
		w.Equal(ApplyEvent{Index: first + 5, Commands: 5}, last)
		leader.expectNoBacklog()
		for _, m := range members { // each replays the entry
			w.deploy(nil, m)
			w.Equal(2, m.read())
			w.Equal(first+5, m.status().Commands)
		}
	})
}

func TestMergedEntryHasTheLimitsOfABatch(t *testing.T) {
	for name, c := range map[string]struct {
		requests int
		command  increment
		largest  int // commands that are applied together
	}{
		"commands":      {session.CommandsMax + 20, increment{}, session.CommandsMax},
		"bytes":         {7, increment{Padding: make([]byte, batchBytes*2/7)}, 3},
		"large command": {3, increment{Padding: make([]byte, batchBytes)}, 1},
		"results":       {5, increment{Reply: session.EnoughResultBytes * 3 / 5}, 2},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 1, raft.Protocol(), func(w *world) {
				w.noSnapshots()
				m := w.newMember()
				m.config.Peers = addressesOf(m)
				events := w.traceApplies([]*testMember{m})
				w.add(m.Client, 1)
				c.command.Name = "n"
				counts := map[int]bool{}
				m.holdEntry(time.Second)
				w.concurrently(c.requests, func(i int) {
					result, err := m.ProposeOnce(w.ctx, strconv.Itoa(i), c.command)
					w.NoError(err)
					w.Len(result.Padding, c.command.Reply)
					counts[result.Count] = true
				})
				w.Len(counts, c.requests)
				w.Equal(1+c.requests, m.read())
				w.Equal(c.largest, slices.MaxFunc(events[m.id], func(a, b ApplyEvent) int { return a.Commands - b.Commands }).Commands)
				m.expectNoBacklog()
			})
		})
	}
}

func TestCommitOfADatabaseCountsMergedCommands(t *testing.T) {
	simulate(t, 1, raft.Protocol(), func(w *world) {
		w.useDefaultSnapshots()
		files := w.useDatabases()
		m := w.sole()
		w.add(w.admin(m), 1)
		admitted, err := m.components().admission.decode(wire.Request{Body: w.batchOf(increment{Name: "n"}).Encode()})
		w.NoError(err)
		const entries, batches = 4, session.CommandsMax * 2 / 3
		w.concurrently(entries, func(i int) {
			e := logEntry{level: atVersion(0), kind: mergedEntry}
			for j := range batches {
				e.merged = append(e.merged, session.Batch{Session: chain.Hash{byte(i), byte(j)}, Sequence: 1, Commands: admitted.Commands})
			}
			w.NoError(second(m.logOrderer().replica.Log().Propose(w.ctx, e.encode())))
		})
		w.Len(files[m.id].rows["n"], 1+entries*batches)
		w.Equal(batches+1, files[m.id].largest, "the sessions of one entry, and the position")
	})
}

func TestEntriesAreMergedOnceAllMembersReadThem(t *testing.T) {
	everyLog(t, func(w *world) {
		w.noSnapshots()
		older, newer := jobs1(level{format: sharingFormat}), jobs1(level{format: mergingFormat})
		w.program = older
		members := w.cluster()
		client, sent := clientOf[job1](members...), uint64(0)
		entriesFor := func(requests int) int {
			send(w, client, job1{})
			leader := w.leaderAmong(members)
			height := leader.height()
			leader.holdEntry(time.Second)
			w.concurrently(requests, func(i int) { w.NoError(second(client.ProposeOnce(w.ctx, strconv.Itoa(int(sent)+i), job1{}))) })
			sent += 1 + uint64(requests)
			w.Equal(sent, leader.status().Commands)
			return int(leader.height() - height)
		}
		w.Equal(mergeFrom+4, entriesFor(mergeFrom+4))

		w.deploy(newer, members[:2]...)
		w.NoError(members[0].TransferLeadership(w.ctx, members[0].id))
		w.Equal(mergeFrom+4, entriesFor(mergeFrom+4), "one member has the older format")

		w.deploy(newer, members[2])
		w.EqualValues(mergingFormat, members[2].status().Format)
		w.Equal(1, entriesFor(mergeFrom+4))
		w.ErrorIs(members[2].failureWith(older), ErrIncompatible)
	})
}

func TestMergedEntryBehindAnActivationIsAdmittedAgain(t *testing.T) {
	simulate(t, 1, raft.Protocol(), func(w *world) {
		w.program = jobs1(atVersion(0))
		members := w.cluster()
		client := clientOf[job1](members...)
		send(w, client, job1{})
		w.deploy(jobs1(atVersion(1)), members[:2]...)
		members[2].crash()
		leader := w.leaderAmong(members)
		send(w, client, job1{})

		const early = 3
		indexes := make([]uint64, early+1)
		leader.holdEntry(time.Second)
		w.concurrently(len(indexes), func(i int) {
			if i == early { // it meets the open entry of the earlier version
				w.sleep(200 * time.Millisecond)
				w.NoError(leader.logOrderer().activate(w.ctx, atVersion(1), nil))
			}
			r, err := client.ProposeOnce(w.ctx, strconv.Itoa(i), job1{})
			w.NoError(err)
			w.EqualValues(1, r.Version)
			indexes[i] = r.Index
		})
		w.ElementsMatch([]uint64{3, 4, 5, 6}, indexes)
		w.EqualValues(3, indexes[early], "it was not passed over with the others")
	})
}

// busyCluster starts members whose Apply takes so long that a crowd of clients keeps the leader busy.
func (w *world) busyCluster() (members []*testMember, clients []*Client[increment, counted]) {
	w.noSnapshots()
	members = w.slowCluster(500 * time.Microsecond)
	return members, w.connected(3*mergeFrom, members...)
}

func TestBusyLeaderMergesAndIdleOneDoesNot(t *testing.T) {
	simulate(t, 1, raft.Protocol(), func(w *world) {
		const rounds = 10
		members, clients := w.busyCluster()
		leader := w.leaderAmong(members)
		height := leader.height()
		w.addInTurn(clients, "busy", rounds)
		w.Less(int(leader.height()-height), len(clients)*rounds/2)

		w.sleep(time.Second)
		height = leader.height()
		w.addInTurn(clients[:mergeFrom-1], "idle", rounds)
		w.Equal((mergeFrom-1)*rounds, int(leader.height()-height))
	})
}

func TestMergedEntriesSurviveChangesOfLeader(t *testing.T) {
	faults := map[string]func(w *world, leader *testMember, others []*testMember){
		"crash": func(w *world, leader *testMember, _ []*testMember) { w.deploy(nil, leader) },
		"transfer": func(w *world, leader *testMember, others []*testMember) {
			w.NoError(leader.TransferLeadership(w.ctx, others[0].id))
		},
		"deaf leader": func(w *world, leader *testMember, others []*testMember) { // the others commit what it reports as lost
			for _, other := range others {
				w.NoError(w.net.Clog(w.ctx, other.id, leader.id))
			}
			w.sleep(6 * time.Second)
			for _, other := range others {
				w.NoError(w.net.Unclog(w.ctx, other.id, leader.id))
			}
		},
	}
	for name, fault := range faults {
		t.Run(name, func(t *testing.T) {
			everyLog(t, func(w *world) {
				const rounds = 6
				w.durable = name == "crash"
				members, clients := w.busyCluster()
				leader := w.leaderAmong(members)
				first := leader.status().Commands
				w.concurrently(2, func(i int) {
					if i == 0 {
						w.addInTurn(clients, "c", rounds)
						return
					}
					w.NoError(await(w.ctx, func(tx *stm.Tx) bool { return len(leader.logOrderer().merger.inFlight.Get(tx)) > 0 }))
					fault(w, leader, slices.DeleteFunc(slices.Clone(members), func(m *testMember) bool { return m == leader }))
				})
				for _, m := range members {
					w.NoError(m.Barrier(w.ctx))
					w.Equal(first+uint64(len(clients)*rounds), m.status().Commands)
					m.expectNoBacklog()
				}
			})
		})
	}
}

func TestStoppedReplicaAnswersItsMergedRequests(t *testing.T) {
	for _, submitted := range []bool{false, true} {
		simulate(t, 1, raft.Protocol(), func(w *world) {
			m := w.sole()
			w.add(m.Client, 1)
			w.NoError(m.disks[0].Stall(w.ctx, time.Second))
			m.holdEntry(2 * time.Second)
			if submitted {
				m.holdEntry(time.Millisecond)
			}
			began := env.Now(w.ctx)
			w.concurrently(3, func(i int) {
				if i == 0 {
					w.sleep(100 * time.Millisecond)
					w.NoError(m.Close(w.ctx))
					return
				}
				_, err := m.ProposeOnce(w.ctx, strconv.Itoa(i), increment{Name: "n"})
				w.ErrorIs(err, ErrStopped)
				w.Equal(submitted, errors.Is(err, ErrUncertain))
				w.Less(env.Now(w.ctx).Sub(began), 2*time.Second, "it has waited for the end of its attempt")
			})
			m.expectNoBacklog()
		})
	}
}

func TestSlowClientHoldsUpNoOther(t *testing.T) {
	simulate(t, 1, raft.Protocol(), func(w *world) {
		const rounds = 8
		members, clients := w.busyCluster()
		leader := w.leaderAmong(members)
		timed := func(name string) time.Duration {
			began := env.Now(w.ctx)
			w.addInTurn(clients, name, rounds)
			return env.Now(w.ctx).Sub(began)
		}
		usual := timed("a")
		slow, id := w.client(WriteAccess, ClientConfig{Peers: addressesOf(leader)})
		w.add(slow, 1)
		w.NoError(w.net.Clog(w.ctx, leader.id, id))
		leader.holdEntry(mergeWaitMax + time.Millisecond) // so that the others share its entry
		w.concurrently(2, func(i int) {
			if i == 0 {
				result, err := slow.Propose(w.ctx, increment{Name: "slow", Reply: session.EnoughResultBytes / 2})
				w.NoError(err)
				w.Equal(1, result.Count)
				return
			}
			w.Less(timed("b"), usual+rounds*mergeWaitMax)
			w.NoError(w.net.Unclog(w.ctx, leader.id, id))
		})
	})
}

// medianWhilePausing returns the latency of clients that pause between their commands, under a format.
func medianWhilePausing(t *testing.T, format uint64, latency, pause time.Duration) (median time.Duration) {
	simulate(t, 1, raft.Protocol(), func(w *world) {
		w.net = simnet.New(simnet.Config{Latency: latency})
		w.useDefaultSnapshots()
		w.program = jobs1(level{format: format})
		members := w.cluster()
		var all []time.Duration
		w.concurrently(6*mergeFrom, func(i int) {
			client, random := clientOf[job1](members...), rand.New(rand.NewPCG(1, uint64(i)))
			send(w, client, job1{})
			for range 4 {
				w.sleep(time.Duration(random.Int64N(int64(2 * pause))))
				began := env.Now(w.ctx)
				send(w, client, job1{})
				all = append(all, env.Now(w.ctx).Sub(began))
			}
		})
		slices.Sort(all)
		median = all[len(all)/2]
	})
	return median
}

func TestClientsThatPauseDoNotWaitForEachOther(t *testing.T) {
	for _, latency := range []time.Duration{100 * time.Microsecond, 5 * time.Millisecond} {
		pause := 5*time.Millisecond + 4*latency // long enough that the clients do not fall into step
		before, after := medianWhilePausing(t, sharingFormat, latency, pause), medianWhilePausing(t, mergingFormat, latency, pause)
		t.Logf("links of %v: %v with merged entries, %v without", latency, after, before)
		require.LessOrEqual(t, after, before+before/20)
	}
}

func TestMergedEntryNeedsItsFormatAndSomeCommands(t *testing.T) {
	batch := session.Batch{Commands: make([][]byte, session.CommandsMax/2)}
	decode := func(format uint64, batches ...session.Batch) error {
		return second(decodeLogEntry(logEntry{level: level{format: format}, kind: mergedEntry, merged: batches}.encode()))
	}
	require.NoError(t, decode(mergingFormat, batch, batch))
	require.ErrorIs(t, decode(sharingFormat, batch), ErrIncompatible)
	require.ErrorContains(t, decode(mergingFormat), "0 commands")
	require.ErrorContains(t, decode(mergingFormat, batch, batch, batch), "384 commands")
}

func TestPortableBytesOfAMergedEntry(t *testing.T) {
	e := logEntry{level: level{mergingFormat, 7}, kind: mergedEntry, stamp: 9, merged: session.Merged{
		{Session: chain.Hash{1}, Sequence: 2, Since: 3, Commands: [][]byte{{4}, {5}}, Admitted: true},
		{Session: chain.Hash{6}, Sequence: 8, Keyed: true, Commands: [][]byte{{10}}, Admitted: true, Retention: session.Retention{For: 11, Keys: 12}},
	}}
	rest := strings.Repeat("00", 31) // of a session
	stored, err := hex.DecodeString("0407030982" + "020000582001" + rest + "02f4038241044105" + "020b0c582006" + rest + "08f50081410a")
	require.NoError(t, err)
	require.Equal(t, stored, e.encode())
	decoded, err := decodeLogEntry(stored)
	require.NoError(t, err)
	require.Equal(t, e, decoded)
}
