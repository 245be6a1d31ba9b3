package kraft

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/internal/ruletest"
	"github.com/synodkit/synod/consensus/rule"
)

// The cases of GrantVote and GrantPreVote, for a request from member 2.
func TestVotes(t *testing.T) {
	for name, c := range map[string]struct {
		q             quorumState
		epoch         uint64
		last          position
		preVote, vote bool
	}{
		"unattached":                {quorumState{5, nobody, nobody}, 5, at(3, 2), true, true},
		"a shorter log":             {quorumState{5, nobody, nobody}, 5, at(3, 1), false, false},
		"a longer, older log":       {quorumState{5, nobody, nobody}, 5, at(2, 9), false, false},
		"a shorter, newer log":      {quorumState{5, nobody, nobody}, 5, at(4, 1), true, true},
		"an old epoch":              {quorumState{5, nobody, nobody}, 4, at(3, 2), false, false},
		"voted for it":              {quorumState{5, 2, nobody}, 5, at(3, 2), true, true},
		"voted for another":         {quorumState{5, 1, nobody}, 5, at(3, 2), true, false},
		"voted in an earlier epoch": {quorumState{4, 1, 1}, 5, at(3, 2), true, true},
		"follower, not answered":    {quorumState{5, nobody, 1}, 5, at(3, 2), true, false},
		"candidate":                 {quorumState{5, 0, nobody}, 5, at(3, 2), true, false},
		"resigned":                  {quorumState{5, 0, 0}, 5, at(3, 2), true, false},
	} {
		require.NoError(t, stored(c.q, 3, 3).Run(func(m *member) {
			m.Restart()
			m.Receive(2, voteRequest{in(c.epoch), true, c.last}, voteRequest{in(c.epoch), false, c.last})
			m.Expect(2, voteResponse{in(5), true, c.preVote}, voteResponse{in(5), false, c.vote})
		}), name)
	}
}

func TestPreVoteProtectsAWorkingLeader(t *testing.T) {
	require.NoError(t, following().Run(func(m *member) {
		m.Receive(1, fetchResponse{header: header{5, 1}})
		m.Receive(2, voteRequest{header: in(5), PreVote: true})
		m.Expect(2, voteResponse{header{5, 1}, true, false})
		m.Wait(21 * ruletest.Election)
		m.ExpectState(stateOf, prospective)
		m.Receive(1, voteResponse{header{5, 1}, true, false})
		m.Expect(1, fetchRequest{header: in(5)})
	}))
}

func TestObserverFindsTheLeaderAndNeverCampaigns(t *testing.T) {
	require.NoError(t, conversation{Protocol: family()}.Run(func(m *member) {
		m.Wait(ruletest.Election / 2)
		m.Expect(1, fetchRequest{header: in(0), Probe: true})
		m.Receive(1, rejection{header{5, 2}})
		m.Expect(2, fetchRequest{header: in(5)})
		m.Wait(ruletest.Election)
		m.ExpectState(stateOf, unattached)
	}))
}

func TestAnswersToFetches(t *testing.T) {
	h := header{5, 0}
	for fetch, want := range map[fetchRequest]any{
		fetchAt(at(1, 2), 0):                         fetchResponse{h, at(1, 2), ruletest.Entries(3, 5), 4, 0, false},
		fetchAt(at(5, 4), 0):                         fetchResponse{h, at(5, 4), nil, 4, 0, false},
		fetchAt(at(3, 4), 0):                         divergingResponse{h, at(3, 4), at(3, 3)},
		fetchAt(at(2, 3), 0):                         divergingResponse{h, at(2, 3), at(1, 2)},
		fetchAt(at(1, 1), 0):                         snapshotResponse{h, at(1, 1), 2},
		{header: in(5), Last: at(1, 2), Probe: true}: fetchResponse{h, at(1, 2), nil, 4, 0, false},
		{header: in(4), Last: at(1, 2)}:              rejection{h},
	} {
		c := campaigning(1, 1, 3)
		require.NoError(t, c.Run(func(m *member) {
			win(m)
			m.Receive(1, fetchAt(at(5, 4), 0))
			m.Receive(rule.Host, replog.Compact{Index: 2, Term: 1, Config: replog.Config{Voters: c.Voters}})
			m.Receive(2, fetch)
			m.Expect(2, want)
		}), "%+v", fetch)
	}
}

func TestEntriesLeaveOnlyForAFetch(t *testing.T) {
	require.NoError(t, campaigning().Run(func(m *member) {
		win(m)
		m.Receive(1, fetchAt(at(5, 1), 1))
		m.Expect(1)
		m.Wait(ruletest.Election / 4)
		m.Expect(1, fetchResponse{header: header{5, 0}, Last: at(5, 1), HighWatermark: 1})
		m.Receive(2, fetchAt(at(5, 1), 1))
		m.Receive(rule.Host, slices.Repeat([]any{replog.Propose{Data: make([]byte, 4000)}}, 9)...)
		m.Expect(1)
		m.Equal(4, len(m.Sent(2))) // FlightBytes in parts of MessageBytes
	}))
}

func TestFollowerFetchesOnceTheResponseIsOnDisk(t *testing.T) {
	h := header{5, 1}
	require.NoError(t, following().Run(func(m *member) {
		m.Receive(1, fetchResponse{header: h, Entries: ruletest.Entries(5), HighWatermark: 9, More: true})
		m.Expect(1)
		m.PauseDisk()
		m.Receive(1, fetchResponse{header: h, Last: at(5, 1), Entries: ruletest.Entries(5), HighWatermark: 9})
		m.Expect(1)
		m.ResumeDisk()
		m.Expect(1, fetchRequest{header: h, Last: at(5, 2), HighWatermark: 2, Answered: true})
	}))
}

func TestStaleResponsesAreIgnored(t *testing.T) {
	for h, last := range map[header]position{{4, 1}: at(3, 2), {5, 1}: at(3, 1)} {
		require.NoError(t, following(3, 3).Run(func(m *member) {
			m.Receive(1, fetchResponse{header: header{5, 1}, Last: at(3, 2)})
			m.Receive(2, fetchResponse{header: header{4, 2}})
			m.Expect(rule.Host)
			m.Receive(1, fetchResponse{h, last, ruletest.Entries(4), 3, 0, false}, divergingResponse{h, last, position{}}, snapshotResponse{h, last, 9})
			m.Expect(rule.Host)
			m.ExpectState(lastOf, at(3, 2))
		}), "%+v", h)
	}
}

func TestLongMessageCountsOnlyFromTheLeader(t *testing.T) {
	for from, want := range map[rule.Peer]state{1: follower, 2: prospective} {
		require.NoError(t, following(3, 3).Run(func(m *member) {
			for range 3 {
				m.Receive(from, replog.Arriving{})
				m.Wait(ruletest.Election * 6 / 10)
			}
			m.ExpectState(stateOf, want)
		}), "from %d", from)
	}
}

func TestVotersChangeOneAtATimeAfterACommit(t *testing.T) {
	leave := replog.Reconfigure{ID: 1, Voters: []rule.Peer{1, 2}}
	require.NoError(t, campaigning().Run(func(m *member) {
		win(m)
		m.Receive(rule.Host, leave)
		m.ExpectState(lastOf, at(5, 1))
		m.Receive(1, fetchAt(at(5, 1), 0))
		m.Receive(rule.Host, leave, replog.Reconfigure{ID: 2, Voters: []rule.Peer{1}}, replog.Propose{})
		m.ExpectState(lastOf, at(5, 3))
		m.Receive(2, fetchAt(at(5, 3), 0))
		m.Receive(1, fetchAt(at(5, 2), 0))
		m.Expect(2, endQuorumEpoch{in(5), []rule.Peer{2, 1}})
		m.Restart()
		m.ExpectState(func(tx *rule.Tx, s *server) any { return s.log.Config(tx).Voters }, leave.Voters)
	}))
}

func TestReadWaitsForTheFirstCommitOfTheEpoch(t *testing.T) {
	require.NoError(t, campaigning(4).Run(func(m *member) {
		win(m)
		m.Receive(rule.Host, replog.Read{ID: 1})
		m.Receive(1, fetchRequest{header: in(5), Last: at(4, 1), Round: 1})
		m.Expect(rule.Host)
		m.Receive(1, fetchAt(at(5, 2), 0))
		m.Expect(rule.Host, replog.Committed{First: 1, Entries: ruletest.Entries(4, 5)}, replog.Readable{ID: 1, Index: 2})
	}))
}

func TestSnapshotOfALaterEpochEndsThisOne(t *testing.T) {
	c := campaigning()
	require.NoError(t, c.Run(func(m *member) {
		win(m)
		m.Receive(rule.Host, replog.Install{Index: 9, Term: 4, CommitTerm: 7, Config: replog.Config{Voters: c.Voters}})
		m.Receive(rule.Host, replog.Install{Index: 8, Term: 3}, replog.Reconfigure{ID: 1, Voters: []rule.Peer{0, 1}})
		m.ExpectState(quorumOf, quorumState{7, nobody, nobody})
		m.ExpectState(lastOf, at(4, 9))
	}))
}
