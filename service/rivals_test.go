package service

import (
	"bytes"
	"context"
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/stm"
)

// startWith starts members with the same Peers.
func (w *world) startWith(peers []*testMember, members ...*testMember) {
	for _, m := range members {
		m.config.Peers = addressesOf(peers...)
		w.NoError(m.start())
	}
}

func (w *world) newMembers(n int) (members []*testMember) {
	for range n {
		members = append(members, w.newMember())
	}
	return members
}

// growWithoutJoin restarts a cluster beside new members, all with the longer Peers. It returns the new ones.
func (w *world) growWithoutJoin(n int, old ...*testMember) []*testMember {
	added := w.newMembers(n)
	for _, m := range old {
		m.stop()
	}
	all := slices.Concat(old, added)
	w.startWith(all, all...)
	return added
}

// expectJoinNamed checks that members report a second cluster, and whether only as a warning.
func (w *world) expectJoinNamed(warning bool, members ...*testMember) {
	for _, m := range members {
		s := m.status()
		i := slices.IndexFunc(s.Conditions, func(c health.Condition) bool { return c.Kind == health.WrongGenesis })
		w.NotEqual(-1, i, "%v", s.Conditions)
		w.Equal(warning, s.Conditions[i].Warning, "%v", s.Conditions)
		w.Contains(s.Conditions[i].Remedy, "Join")
		w.Contains(strings.Join(s.Warnings, "\n"), "Join")
	}
}

func (w *world) expectHeldBack(members ...*testMember) {
	for _, m := range members {
		propose := func(ctx context.Context) error { return second(m.Propose(ctx, increment{Name: "n"})) }
		ask := func(ctx context.Context) error { return second(countQuery.Ask(ctx, m, threshold{Name: "n"})) }
		for _, request := range []func(context.Context) error{propose, ask, m.Barrier} {
			refuses(w.Assertions, w.within(4*time.Second, request), ErrOtherCluster, "Join")
		}
		w.False(peek(w.ctx, func(tx *stm.Tx) bool { _, leads := m.LeaderTerm(tx); return leads }))
		w.Zero(m.status().Commands)
	}
	w.expectJoinNamed(false, members...)
}

// onEachLog is like everyLog, but the long form has several seeds.
func onEachLog(t *testing.T, script func(w *world)) {
	runProtocols(t, []string{"raft"}, nil, func(t *testing.T, p host.Protocol) {
		if _, traits := p.Describe(); traits.Log {
			withSeeds(script)(t, p)
		}
	})
}

func TestLongerPeersMakesNoSecondCluster(t *testing.T) {
	onEachLog(t, func(w *world) {
		old := w.sole()
		w.add(old.Client, 1)
		added := w.growWithoutJoin(2, old)
		w.expectHeldBack(added...)
		w.expectJoinNamed(true, old)
		w.Equal(2, w.add(w.admin(added[0], added[1], old), 1))

		old.stop()
		for _, m := range added {
			m.crash()
			w.NoError(m.start())
		}
		w.expectHeldBack(added...)

		for _, m := range added {
			m.stop()
		}
		w.NoError(old.start())
		joiners := []*testMember{w.joiner(old), w.joiner(old)}
		w.sleep(5 * time.Second)
		w.Empty(old.status().Warnings, "a joiner that waits is no founder")
		w.NoError(old.ChangeMembers(w.ctx, MemberChange{Add: addressesOf(joiners...)}))
		w.Equal(2, joiners[0].read())
	})
}

func TestOtherWaysToForgetJoin(t *testing.T) {
	for name, prepare := range map[string]func(w *world, old *testMember) []*testMember{
		"before the first command": func(w *world, old *testMember) []*testMember { return w.growWithoutJoin(2, old) },
		"the old member keeps its Peers, and authorizes the new ones": func(w *world, old *testMember) []*testMember {
			w.add(old.Client, 1)
			added := w.newMembers(2)
			w.access[added[0].id], w.access[added[1].id] = AdminAccess, AdminAccess
			w.startWith(append(added, old), added...)
			return added
		},
		"the old member has added them": func(w *world, old *testMember) []*testMember {
			added := w.newMembers(2)
			w.add(old.Client, 1)
			w.NoError(old.ChangeMembers(w.ctx, MemberChange{AddLearners: addressesOf(added...)}))
			w.startWith(append(added, old), added...)
			return added
		},
		"the old member has had its first command since the last ping": func(w *world, old *testMember) []*testMember {
			added := w.newMembers(2)
			w.startWith(append(added, old), added...)
			w.sleep(10 * time.Second)
			w.add(old.Client, 1)
			return added
		},
		"the old member returns just before a command": func(w *world, old *testMember) []*testMember {
			w.add(old.Client, 1)
			old.stop()
			added := w.newMembers(2)
			w.startWith(append(added, old), added...)
			w.sleep(10 * time.Second)
			w.NoError(old.start())
			w.NoError(await(w.ctx, func(tx *stm.Tx) bool {
				return slices.Contains(added[0].Node().config.Network.Connected(tx), old.id)
			}))
			return added
		},
	} {
		t.Run(name, func(t *testing.T) {
			onEachLog(t, func(w *world) {
				old := w.sole()
				added := prepare(w, old)
				w.expectHeldBack(added...)
				w.expectJoinNamed(true, old)
				for _, m := range added {
					m.stop()
				}
				w.sleep(11 * time.Second)
				w.NotContains(strings.Join(old.status().Warnings, "\n"), "Join")
			})
		})
	}
}

func TestFounderThatHasMetTheOldMemberTellsTheOthers(t *testing.T) {
	onEachLog(t, func(w *world) {
		old, added := w.sole(), w.newMembers(3)
		w.add(old.Client, 1)
		all := append(added, old)
		w.startWith(all, added[0])
		w.sleep(3 * time.Second)
		old.stop()
		w.startWith(all, added[1:]...)
		w.expectHeldBack(added[2], added[1], added[0])

		old.wipe()
		w.startWith(all, old)
		w.Equal(1, w.add(added[2].Client, 1))
	})
}

// replacement returns the only member of a cluster, which has joined it and so does not know its genesis.
func (w *world) replacement() *testMember {
	first := w.sole()
	m := w.joiner(first)
	w.NoError(first.ChangeMembers(w.ctx, MemberChange{Add: addressesOf(m), Remove: []ID{first.id}}))
	first.stop()
	return m
}

func TestOldMemberThatHasJoinedHoldsFoundersBack(t *testing.T) {
	onEachLog(t, func(w *world) {
		old, added := w.replacement(), w.newMembers(2)
		w.add(old.Client, 1)
		w.NoError(old.ChangeMembers(w.ctx, MemberChange{AddLearners: addressesOf(added...)}))
		w.startWith(append(added, old), added...)
		w.expectHeldBack(added...)
		w.expectJoinNamed(true, old)
		w.Equal(2, w.add(old.Client, 1))
	})
}

func TestClusterStartsBesideAFounderWithJoin(t *testing.T) {
	onEachLog(t, func(w *world) {
		all := w.founders()
		all[0].config.Join, all[0].doomed = true, true
		w.startWith(all, all...)
		w.sleep(10 * time.Second)
		w.Equal(1, w.add(all[1].Client, 1))
	})
}

func TestFounderThatMissedItsRemovalIsNoSecondCluster(t *testing.T) {
	onEachLog(t, func(w *world) {
		m := w.cluster()
		joined := w.joiner(m...)
		w.NoError(m[0].ChangeMembers(w.ctx, MemberChange{Add: addressesOf(joined)}))
		w.NoError(m[2].Barrier(w.ctx))
		m[2].stop()
		w.NoError(m[0].ChangeMembers(w.ctx, MemberChange{Remove: []ID{m[2].id}}))
		w.add(m[0].Client, 1)
		w.sleep(5 * time.Second)
		w.NoError(m[2].start())
		w.sleep(8 * time.Second)
		w.Empty(joined.status().Warnings)
		w.NotContains(strings.Join(m[2].status().Warnings, "\n"), "another cluster")
	})
}

func TestFoundersWithoutAQuorumNameJoin(t *testing.T) {
	everyShape(t, func(w *world) {
		old := w.cluster()
		w.add(old[0].Client, 1)
		added := w.growWithoutJoin(2, old...)
		w.sleep(10 * time.Second)
		w.expectJoinNamed(false, added...)
		w.expectJoinNamed(true, old...)
		w.ErrorIs(added[0].Barrier(w.ctx), ErrNotMember)
		w.Equal(2, w.add(old[0].Client, 1))
	})
}

func TestClustersThatHaveCommandsOnlyWarn(t *testing.T) {
	onEachLog(t, func(w *world) {
		old, added := w.sole(), w.newMembers(2)
		w.add(old.Client, 5)
		old.stop()
		w.startWith(append(added, old), added...)
		w.add(added[0].Client, 1)
		w.NoError(old.start())
		for _, m := range added {
			m.crash()
			w.NoError(m.start())
		}
		w.sleep(10 * time.Second)
		w.Equal(2, w.add(added[1].Client, 1))
		w.expectJoinNamed(true, old, added[0], added[1])
	})
}

func TestClusterStartsBesideAFounderWithTooFewPeers(t *testing.T) {
	for name, listed := range map[string]int{"only itself": 1, "one other": 2} {
		t.Run(name, func(t *testing.T) {
			everyShape(t, func(w *world) {
				all := w.founders()
				w.startWith(all[:listed], all[0])
				w.startWith(all, all[1:]...)
				w.sleep(10 * time.Second)
				w.Equal(1, w.add(all[2].Client, 1))
				w.expectJoinNamed(true, all[2])
			})
		})
	}
}

func TestRestoredClusterStartsBesideAFounderWithTooFewPeers(t *testing.T) {
	simulate(t, 1, raft.Protocol(), func(w *world) {
		var backup bytes.Buffer
		source := w.sole()
		w.add(source.Client, 3)
		w.NoError(second(source.Backup(w.ctx, &backup)))
		all := w.newMembers(3)
		for _, m := range all {
			m.config.Cluster, m.config.Restore, m.config.SkipIndexes = "next", bytes.NewReader(backup.Bytes()), 100
		}
		w.startWith(all[:1], all[0])
		w.startWith(all, all[1:]...)
		w.sleep(10 * time.Second)
		w.Equal(4, w.add(all[2].Client, 1))
	})
}

func TestFoundersStartOnceTheirRivalIsOneOfThem(t *testing.T) {
	simulate(t, 1, raft.Protocol(), func(w *world) {
		old := w.sole()
		added := w.growWithoutJoin(2, old)
		w.expectHeldBack(added...)
		old.stop()
		old.wipe()
		w.NoError(old.start())
		w.Equal(1, w.add(added[0].Client, 1))
		w.Empty(added[0].status().Warnings)
	})
}

// A faulty voter can say all that the member of an older cluster says.
func TestOneByzantineRivalHoldsNobodyBack(t *testing.T) {
	runProtocols(t, []string{"tendermint"}, nil, func(t *testing.T, p host.Protocol) {
		if _, traits := p.Describe(); !traits.Byzantine {
			return
		}
		simulate(t, 1, p, func(w *world) {
			rival := w.sole()
			w.add(rival.Client, 1)
			others := w.growWithoutJoin(len(w.founders())-1, rival)
			w.sleep(5 * time.Second)
			w.Equal([]ID{rival.id}, peek(w.ctx, others[0].components().view.rivals))
			w.expectJoinNamed(true, append(others, rival)...)
			w.Equal(1, w.add(others[0].Client, 1))
			w.Equal(1, others[1].read())
			w.expectJoinNamed(true, append(others, rival)...)
		})
	})
}

// A founder that forgot the rivals that v0.6.0 has stored would serve a second cluster.
func TestRivalsKeepTheirJSONKeys(t *testing.T) {
	var id identity
	require.NoError(t, json.Unmarshal([]byte(`{"rivals":["a","b"]}`), &id))
	require.Equal(t, []ID{"a", "b"}, id.Rivals)
	notice, err := json.Marshal(founderNotice{"origin"})
	require.NoError(t, err)
	require.JSONEq(t, `{"founder_of":"origin"}`, string(notice))
}
