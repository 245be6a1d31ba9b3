package kraft

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/internal/ruletest"
	"github.com/synodkit/synod/consensus/rule"
)

// transitions restates Kafka's QuorumStateTest, in the version with pre-vote. That calls transitions
// directly; here each column is an event that causes one, and "." stands for those that Kafka forbids.
// Its cases about endpoints, a missing node ID and a damaged state file have no counterpart.
//
// A cell is the state of member 0, its epoch, its vote and its leader. The states are Unattached,
// Prospective, Candidate, Leader, Resigned and Follower, in lower case for an observer.
const transitions = `
from  restart timeout stale epoch5 epoch6 ask5 ask6 leader5 leader6 outsider6 self6 prevote vote refusal
U5--  .       P5--    .     .      U6--   U52- U62- F5-1    F6-1    F6-4      U6--  .       .    .
U51-  .       P51-    .     .      U6--   .    U62- F511    F6-1    F6-4      U6--  .       .    .
P5--  U5--    U5--    .     .      U6--   P52- U62- F5-1    F6-1    F6-4      U6--  C60-    .    .
P51-  U51-    U51-    .     .      U6--   .    U62- F511    F6-1    F6-4      U6--  C60-    .    .
P5-1  F5-1    F5-1    .     .      U6--   .    U62- F5-1    F6-1    F6-4      U6--  C60-    .    .
P521  F521    F521    .     .      U6--   .    U62- F521    F6-1    F6-4      U6--  C60-    .    .
C50-  .       P50-    .     .      U6--   .    U62- F501    F6-1    F6-4      U6--  .       L500 .
L500  R500    R500    .     .      U6--   .    U62- .       F6-1    F6-4      U6--  .       .    .
R500  .       U6--    .     .      U6--   .    U62- .       F6-1    F6-4      U6--  .       .    .
F5-1  .       P5-1    .     .      U6--   .    U62- .       F6-1    F6-4      U6--  .       .    .
F512  .       P512    .     .      U6--   .    U62- .       F6-1    F6-4      U6--  .       .    .
u5--  .       .       .     .      u6--   u52- u62- f5-1    f6-1    f6-4      u6--  .       .    .
u51-  .       .       .     .      u6--   .    u62- f511    f6-1    f6-4      u6--  .       .    .
f5-1  .       u5-1    .     .      u6--   .    u62- .       f6-1    f6-4      u6--  .       .    .`

func cellOf(tx *rule.Tx, s *server) any {
	q := s.quorum.Get(tx)
	cell := fmt.Sprintf("%c%d%c%c", "?UFPCLR"[s.state.Get(tx)], q.Epoch, "01234-"[min(q.VotedFor, 5)], "01234-"[min(q.Leader, 5)])
	if !s.log.Electable(tx) {
		return strings.ToLower(cell)
	}
	return cell
}

// fromCell runs a script on a member that has reached a state of epoch 5.
func fromCell(cell string, script func(*member)) error {
	peers := map[byte]rule.Peer{'-': nobody, '0': 0, '1': 1, '2': 2}
	c := stored(quorumState{5, peers[cell[2]], peers[cell[3]]})
	switch cell[0] {
	case 'L':
		c = campaigning()
	case 'u', 'f':
		c.Voters = []rule.Peer{1, 2, 3}
	}
	return c.Run(func(m *member) {
		switch m.Restart(); cell[0] {
		case 'L':
			win(m)
		case 'P':
			m.Wait(ruletest.Election)
		}
		m.ExpectState(cellOf, cell)
		script(m)
	})
}

func TestQuorumStateTransitions(t *testing.T) {
	from := func(p rule.Peer, messages ...any) func(*member) {
		return func(m *member) { m.Receive(p, messages...) }
	}
	events := map[string]func(*member){
		"restart": (*member).Restart,
		"timeout": func(m *member) { m.Wait(ruletest.Election) },
		"stale": from(2, beginQuorumEpoch{header{4, 2}}, endQuorumEpoch{in(4), []rule.Peer{0}}, voteRequest{in(4), false, at(4, 9)},
			voteResponse{in(4), true, true}, voteResponse{in(4), false, true}),
		"epoch5":    from(2, rejection{in(5)}),
		"epoch6":    from(2, rejection{in(6)}),
		"ask5":      from(2, voteRequest{in(5), false, at(5, 9)}),
		"ask6":      from(2, voteRequest{in(6), false, at(5, 9)}),
		"leader5":   from(1, beginQuorumEpoch{header{5, 1}}),
		"leader6":   from(1, beginQuorumEpoch{header{6, 1}}),
		"outsider6": from(4, beginQuorumEpoch{header{6, 4}}),
		"self6":     from(2, rejection{header{6, 0}}),
		"prevote":   from(1, voteResponse{in(5), true, true}),
		"vote":      from(1, voteResponse{in(5), false, true}),
		"refusal":   from(1, voteResponse{in(5), true, false}, voteResponse{in(5), false, false}),
	}
	lines := strings.Split(strings.TrimSpace(transitions), "\n")
	for _, line := range lines[1:] {
		cells := strings.Fields(line)
		for i, event := range strings.Fields(lines[0])[1:] {
			want := strings.Replace(cells[i+1], ".", cells[0], 1)
			require.NoError(t, fromCell(cells[0], func(m *member) {
				if cells[0][0] == 'L' {
					m.Wait(2 * ruletest.Election) // of the three until its first check of the quorum
				}
				events[event](m)
				m.ExpectState(cellOf, want)
				m.Restart()
				m.ExpectState(func(tx *rule.Tx, s *server) any { return cellOf(tx, s).(string)[1:] }, want[1:])
			}), "%s in %s", event, cells[0])
		}
	}
}

func TestOnlyAVoteOrALostLeaderRestartsTheElectionTimeout(t *testing.T) {
	for cell, want := range map[string]string{"U5--": "P6--", "U51-": "P6--", "P5--": "P6--", "C50-": "P6--", "R500": "P6--", "F5-1": "U6--", "L500": "U6--"} {
		for news, want := range map[any]string{rejection{in(6)}: want, voteRequest{in(6), false, at(5, 9)}: "U62-"} {
			require.NoError(t, fromCell(cell, func(m *member) {
				m.Wait(ruletest.Election / 2)
				m.Receive(2, news)
				m.Wait(ruletest.Election / 2)
				m.ExpectState(cellOf, want)
			}), "%T in %s", news, cell)
		}
	}
}

func TestTransitionsKeepTheHighWatermark(t *testing.T) {
	require.NoError(t, following(5, 5).Run(func(m *member) {
		m.Receive(1, fetchResponse{header: header{5, 1}, Last: at(5, 2), HighWatermark: 2})
		m.Receive(2, voteRequest{in(6), false, at(5, 2)})
		m.Wait(ruletest.Election)
		m.Receive(1, voteResponse{in(6), true, true})
		m.ExpectState(cellOf, "C70-")
		m.ExpectState(highWatermark, 2)
	}))
}
