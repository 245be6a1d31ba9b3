package logrules_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/host/logrules"
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/internal/ruletest"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/consensus/rule/tabletest"
	"github.com/synodkit/synod/consensus/zab"
)

// alone runs a script against a leader that is the only voter.
func alone(t *testing.T, script func(*ruletest.Member[*zab.Server])) {
	require.NoError(t, ruletest.Conversation[*zab.Server]{Protocol: zab.Protocol(), Voters: []rule.Peer{0}}.Run(script))
}

func TestTailStartsAfterTheCompactedEntries(t *testing.T) {
	alone(t, func(m *ruletest.Member[*zab.Server]) {
		m.Receive(rule.Host, slices.Repeat([]any{replog.Propose{}}, 5)...)
		m.Receive(rule.Host, replog.Compact{Index: 4, Term: 1, Keep: 1, Config: replog.Config{Voters: []rule.Peer{0}}},
			replog.Compact{Index: 2, Term: 1}, replog.Install{Index: 1, Term: 1},
			replog.ReadTail{ID: 1}, replog.ReadTail{ID: 2, After: 5}, replog.Read{ID: 3})
		m.Expect(rule.Host, replog.Tail{ID: 1, First: 4, Entries: ruletest.Entries(1, 1)}, replog.Tail{ID: 2, First: 6}, replog.Readable{ID: 3, Index: 5})
	})
}

func TestDeclinesNameTheirCause(t *testing.T) {
	alone(t, func(m *ruletest.Member[*zab.Server]) {
		m.Receive(rule.Host, replog.Transfer{ID: 1, To: 1})
		m.Expect(rule.Host, replog.Declined{ID: 1, Cause: replog.ErrInvalidTarget, Detail: "member 1 is not another voter"})
		m.Receive(rule.Host, replog.Reconfigure{ID: 2, Voters: []rule.Peer{0, 1}}, replog.Transfer{ID: 3, To: 1}, replog.Transfer{ID: 4, To: 1})
		m.Expect(rule.Host, replog.Declined{ID: 4, Cause: replog.ErrTransferInProgress, Detail: "to member 1"})
		m.Receive(rule.Host, slices.Repeat([]any{replog.Propose{ID: 5}}, 16384)...)
		m.Expect(rule.Host, replog.Declined{ID: 5, Cause: replog.ErrBusy, Detail: "16384, limit is 16384"})
		m.Wait(ruletest.Election)
		m.Expect(rule.Host, replog.Declined{ID: 3, Cause: replog.ErrUnreachable, Detail: "member 1, within 1s"})
		m.Wait(ruletest.Election)
		m.Receive(rule.Host, replog.Read{ID: 6})
		m.Expect(rule.Host, replog.Declined{ID: 6, Cause: replog.ErrNotLeader})
	})
}

func TestLeaderThatIsHandingOverSaysSo(t *testing.T) {
	type requests = *logrules.Requests
	setup := replog.Setup{Voters: []rule.Peer{0, 1}, Election: time.Second}
	table := rule.Table[requests]{
		Name: "requests", New: func(s *rule.Space) requests { return logrules.NewRequests(s, setup, logrules.NewLog(s, setup)) },
		Rules: logrules.Rules(func(r requests) requests { return r }, func(tx *rule.Tx, r requests) {
			r.SetLeadership(tx, replog.Leadership{Term: 1, Known: true})
		}),
	}
	require.NoError(t, tabletest.Run(table, 0, func(m *tabletest.Member[requests]) {
		m.Receive(rule.Host, replog.Peers{Members: setup.Voters}, replog.Transfer{ID: 1, To: 1})
		m.Do(func(tx *rule.Tx, r requests) { r.Confirm(tx, 1, r.Round(tx)) })
		m.Receive(rule.Host, replog.Propose{ID: 2})
		m.Expect(rule.Host, replog.Declined{ID: 2, Cause: replog.ErrTransferInProgress, Detail: "to member 1"})
	}))
}
