package assure_test

import (
	"io"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/internal/long"
)

func TestRaftInTheModelOfTheHost(t *testing.T) {
	spec := host.Spec[*raft.Server]{Protocol: raft.Protocol()}
	m := host.Model[*raft.Server]{Members: 3, Joiners: 1, Turns: true, Once: true, Unsynced: true, Crashes: 2, Steps: long.N(40_000, 400_000),
		Commands: 6, Reads: 6, Changes: 2, Transfers: 1, Compactions: 4}
	r := assure.Explore(spec, m, "")
	require.NoError(t, r.Err)
	require.Positive(t, r.Goals)
	for _, name := range []string{"§6.4 answer reads", "§4.2.1 change", "§3.10 transfer", "§5.2 install the host's snapshot"} {
		require.Positive(t, r.Fired[name], name)
	}
	require.ErrorIs(t, assure.Explore(spec, m, "§3.4 lead/votes of a majority").Err, assure.ErrDisagreement)
}

// dictator is a log in which every member leads a term, and answers proposals as it is told.
func dictator(term func(rule.Peer) uint64, answer func(replog.Entry) []any) host.Spec[rule.Peer] {
	rules := []rule.Rule[rule.Peer]{rule.On("answer", func(*rule.Tx, rule.Peer, any) bool { return true }, func(tx *rule.Tx, self rule.Peer, m any) {
		switch m := m.(type) {
		case replog.Peers:
			tx.Send(rule.Host, replog.Leadership{Term: term(self), Leader: self, Known: true})
		case replog.Read:
			tx.Send(rule.Host, replog.Readable{ID: m.ID})
		case replog.Propose:
			for _, a := range answer(replog.Entry{ID: m.ID, Data: m.Data}) {
				tx.Send(rule.Host, a)
			}
		}
	})}
	return host.Spec[rule.Peer]{Protocol: host.LogFamily[rule.Peer]{Name: "dictator", Table: func(replog.Setup) rule.Table[rule.Peer] {
		return rule.Table[rule.Peer]{New: (*rule.Space).Self, Rules: rules}
	}}}
}

func TestEveryPropertyOfALogCanFail(t *testing.T) {
	type model = host.Model[rule.Peer]
	commit := func(first uint64, copies int, more ...any) func(replog.Entry) []any {
		return func(e replog.Entry) []any {
			return append([]any{replog.Committed{First: first, Entries: slices.Repeat([]replog.Entry{e}, copies)}}, more...)
		}
	}
	ownTerm, one := func(p rule.Peer) uint64 { return uint64(p) }, model{Members: 1, Commands: 1}
	require.NoError(t, assure.Explore(dictator(ownTerm, commit(1, 1)), one, "").Err)
	require.ErrorContains(t, assure.Explore(dictator(func(rule.Peer) uint64 { return 1 }, nil), model{Members: 2}, "").Err, "both lead term 1")
	for want, c := range map[string]struct {
		answer func(replog.Entry) []any
		model  model
	}{
		"two different decisions": {commit(1, 1), model{Members: 2, Commands: 2}},
		"reads at index 0":        {commit(1, 1), model{Members: 1, Commands: 1, Reads: 1}},
		"index 2 after 0":         {commit(2, 1), one},
		"request 1 twice":         {commit(1, 2), one},
		"declined request 1":      {commit(1, 1, replog.Declined{ID: 1}), one},
		"halts: EOF":              {commit(1, 0, replog.Halt{Err: io.EOF}), one},
		"sends the host a string": {commit(1, 0, "hello"), one},
		"nobody proposed":         {func(e replog.Entry) []any { e.Data = nil; return commit(1, 1)(e) }, one},
	} {
		require.ErrorContains(t, assure.Explore(dictator(ownTerm, c.answer), c.model, "").Err, want)
	}
}
