package kraft

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/internal/ruletest"
	"github.com/synodkit/synod/consensus/rule"
)

type schedule = ruletest.Schedule[*server]

// elect raises a member's epoch so many times, and gets it the vote of member 1.
func elect(s *schedule, p rule.Peer, times int) {
	for range times {
		s.Step("move campaign " + p.String())
	}
	s.Exchange(p, 1, "kraft.vote")
}

func TestKnownBugs(t *testing.T) {
	for name, bug := range map[string]ruletest.Bug[*server]{
		"KAFKA-12619: the high watermark reaches the start of the epoch": {
			Guards: []string{"AdvanceHwm/it is past the start of the epoch"}, Breaks: "leader p2 lacks entry",
			Schedule: func(s *schedule) {
				elect(s, 0, 1)
				elect(s, 2, 2)
				elect(s, 0, 2)
				s.Exchange(0, 1, "kraft.begin", "kraft.fetchRequest", "More:true")
				s.Step("p1 CRASH")
				s.Exchange(0, 1, "kraft.fetchRequest")
				elect(s, 2, 2)
			},
		},
		"a deposed leader answers a read": {
			Guards: []string{"host: answer reads/a quorum has confirmed the leader since"}, Breaks: "reads at index 1",
			Schedule: func(s *schedule) {
				elect(s, 0, 1)
				s.Exchange(0, 2)
				elect(s, 2, 1)
				s.Exchange(2, 1)
				s.Step("move read p0")
			},
		},
	} {
		require.NoError(t, bug.Check(newSpec(), disrupted(host.Model[*server]{Members: 3, Reads: 1, Crashes: 1})), name)
	}
}

// KAFKA-10527: a leader that resumed its epoch would write a second entry at the position of one
// that it has sent and then lost.
func TestRestartedLeaderResigns(t *testing.T) {
	script := func(m *member) {
		win(m)
		m.Receive(1, fetchAt(at(5, 1), 1))
		m.PauseDisk()
		m.Receive(rule.Host, replog.Propose{})
		m.Expect(1, fetchResponse{header{5, 0}, at(5, 1), ruletest.Entries(5), 1, 0, false})
		m.Restart()
		m.Receive(rule.Host, replog.Propose{ID: 2})
		m.Expect(rule.Host, replog.Declined{ID: 2, Cause: replog.ErrNotLeader})
	}
	c := campaigning()
	require.NoError(t, c.Run(script))
	c.Replace = append(c.Replace, rule.Upon("ResignedElectionTimeout", func(tx *rule.Tx, s *server) bool {
		return tx.Given("had led", s.is(tx, resigned))
	}, func(tx *rule.Tx, s *server) { s.lead(tx) }))
	require.ErrorContains(t, c.Run(script), "expectation 2")
}

// KAFKA-15489: neither an observer nor a voter that gets no responses keeps a leader in office.
func TestCutOffLeaderResigns(t *testing.T) {
	script := func(m *member) {
		win(m)
		for _, want := range []state{leader, resigned} {
			for range 8 {
				m.Receive(1, fetchRequest{header: in(5), Answered: want == leader})
				m.Receive(3, fetchAt(position{}, 0))
				m.Wait(ruletest.Election / 4)
			}
			m.ExpectState(stateOf, want)
		}
	}
	c := campaigning()
	require.NoError(t, c.Run(script))
	c.Replace = append(c.Replace, rule.Upon("CheckQuorumResign", func(*rule.Tx, *server) bool { return false }, func(*rule.Tx, *server) {}))
	require.ErrorContains(t, c.Run(script), "expectation 2")
}
