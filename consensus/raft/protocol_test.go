package raft

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/consensus/rule/explore"
	"github.com/synodkit/synod/internal/long"
)

// A transfer can end at any moment, whatever the receiver's role and term are by then.
func TestLearnersAndLateSnapshotsKeepTheInvariants(t *testing.T) {
	b := Bounds{Servers: 3, Terms: 100, Entries: 100, Whole: true, Members: 0b011, Change: 0b111, Crashes: 2, Once: true}
	w, o := newWorld(b), Options{Servers: b.Members, Trailing: 1}.orDefault()
	w.Table.New = func(s *rule.Space) *server { return newServer(s, o, protocolHost, b.Servers) }
	w.Table.Rules = append(w.Table.Rules, hostRules()...)
	w.Moves = append(w.Moves, hostMove("host", func(*rule.Tx, *server) bool { return true }, func(tx *rule.Tx, all []*server, s *server) (ms []any) {
		if s.members.Get(tx) == 0 {
			ms = append(ms, replog.Peers{Members: w.Peers})
		}
		for _, source := range all {
			if snap := source.snapshot.Get(tx); snap.Index > s.commitIndex.Get(tx) {
				ms = append(ms, replog.Install{Index: snap.Index, Term: uint64(snap.Term), CommitTerm: uint64(source.currentTerm.Get(tx)), Config: snap.Config.forHost()})
			}
		}
		return ms
	}))
	r := explore.Walk(w, 1, long.N(10_000, 500_000))
	require.NoError(t, r.Err)
	require.Positive(t, r.Fired[ruleHostInstall().Name()])
}

// As in figure 8, an entry of term 2 was committed in term 4, and the leader of term 3 has another.
func TestSnapshotFencesLeadersFromBeforeItsCommit(t *testing.T) {
	var last any
	voters := []rule.Peer{0, 1, 2}
	m, err := rule.Open(t.Context(), Protocol().Table(replog.Setup{Voters: voters, Election: time.Hour}), rule.Wiring{
		Out: func(_ context.Context, ms []rule.Message) error { last = ms[len(ms)-1].Body; return nil },
	})
	require.NoError(t, err)
	require.NoError(t, m.Post(t.Context(), rule.Host, replog.Install{Index: 2, Term: 2, CommitTerm: 4, Config: replog.Config{Voters: voters}}))
	require.NoError(t, m.Post(t.Context(), 1, appendEntries{Term: 3, Prev: 2, PrevTerm: 3, Entries: []Entry{{Term: 3}}}))
	require.NoError(t, m.Turn(t.Context()))
	require.Equal(t, refused{4}, last)
}
