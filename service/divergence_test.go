package service

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/service/internal/codec"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// storing returns a program that stores one value for every command.
func storing[V any](value V) program {
	return build(atVersion(0), func(tx *stm.Tx, m *Map[string, V], key string) { m.Set(tx, key, value) })
}

// splitCluster has the second member store another value for the first command.
func splitCluster[V any](w *world, usual, odd V) []*testMember {
	w.program = storing(usual)
	members := w.cluster()
	w.deploy(storing(odd), members[1])
	send(w, clientOf[string](members[0]), "lock")
	return members
}

func (w *world) expectDiverged(members []*testMember, text string) {
	for _, m := range members {
		for _, s := range m.status().Members {
			if s.ID == members[1].id {
				w.Contains(s.Error, fmt.Sprint(s.ID, " has diverged: its state after command ", text))
			} else {
				w.Empty(s.Error)
			}
		}
	}
	w.Contains(members[1].status().State, "has diverged")
}

func TestDivergenceOfAnIdleCluster(t *testing.T) {
	everyProtocol(t, func(w *world) {
		members := splitCluster(w, "alice", "bob")
		w.sleep(63 * time.Second)
		w.expectDiverged(members, "1 ")

		members[1].crash()
		members[1].program = w.program
		w.NoError(members[1].start())
		send(w, clientOf[string](members[0]), "lock")
		w.expectHealthy(members...)
	})
}

func TestDivergenceOfBytesUnderLoad(t *testing.T) {
	long.SkipUnlessWide(t)
	everyProtocol(t, func(w *world) {
		w.config.Canonical = !w.byzantine()
		members := splitCluster(w, []byte("alice"), []byte("bob"))
		client := clientOf[string](members[0])
		for range 8 {
			send(w, client, "other")
			w.sleep(10 * time.Second)
		}
		w.expectDiverged(members, "")
	})
}

func TestEqualStatesMayDifferInBytesAndZones(t *testing.T) {
	type document struct {
		Encoded []byte
		At      time.Time
	}
	simulate(t, 1, raft.Protocol(), func(w *world) {
		at := time.Unix(9, 0).UTC()
		w.expectHealthy(splitCluster(w, document{[]byte("a=1,b=2"), at}, document{[]byte("b=2,a=1"), at.In(time.FixedZone("", 3600))})...)
	})
}

func TestJSONTagIsNoDivergence(t *testing.T) {
	type before struct{ Count, Total int }
	type after struct {
		Count int `json:"count"`
		Total int
	}
	simulate(t, 1, raft.Protocol(), func(w *world) {
		w.program = storing(before{1, 2})
		members := w.cluster()
		w.deploy(storing(after{1, 2}), members[1])
		send(w, clientOf[string](members[0]), "lock")
		w.expectHealthy(members...)
	})
}

// v0.8.0 hashed Maps and Values in another way, and a DiskMap in the same.
func TestAuditSchemesBesideV080(t *testing.T) {
	ctx := t.Context()
	for canonical, form := range map[bool]codec.Form{false: codec.Outline, true: codec.Comparable} {
		scheme := inspectMachine(ctx, newTally(), canonical, 1).scheme
		require.NotEqual(t, shortDigest([]byte{byte(form)})|1, scheme)
		require.Equal(t, scheme, inspectMachine(ctx, newTally(), canonical, 0).scheme)
	}
	data, err := OpenDiskMap(ctx, store.NewMemory(), "")
	require.NoError(t, err)
	released := shortDigest(append([]byte("\x01a DiskMap 0\n"), byte(codec.Comparable))) | 1
	require.Equal(t, released, inspectMachine(ctx, diskTally{data}, true, 1).scheme)
}

// charging returns a program whose Apply has no branch on the version.
func charging(version uint64, price int) program {
	return build(atVersion(version), func(tx *stm.Tx, m *Map[string, int], key string) { m.Set(tx, key, price) })
}

// The first rollout of a service changes Apply by mistake.
func TestDivergenceDuringARolloutAdvisesARollback(t *testing.T) {
	long.SkipUnlessWide(t)
	for name, upgraded := range map[string]int{"the first member": 1, "a quorum": 2} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 1, raft.Protocol(), func(w *world) {
				w.noSnapshots()
				w.program = charging(0, 10)
				members := w.cluster()
				send(w, clientOf[string](members...), "old")

				restart := func(p program) {
					for _, m := range members[:upgraded] {
						m.stop()
						m.program = p
						w.NoError(m.start())
					}
					w.sleep(2 * time.Minute)
				}
				restart(charging(1, 20))
				outvoted := members[0]
				if upgraded > 1 {
					outvoted = members[2]
				}
				s := outvoted.status()
				w.Contains(fmt.Sprint(s.Warnings), rollbackRemedy)
				w.NotContains(fmt.Sprint(s.State, s.Warnings, s.Conditions), "replace")

				restart(charging(0, 10))
				w.expectHealthy(members...)
				w.expectValue("old", "10", members...)
			})
		})
	}
}
