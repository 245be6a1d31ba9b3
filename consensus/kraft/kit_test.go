package kraft

import (
	"testing"

	"github.com/synodkit/synod/consensus/internal/ruletest"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

type (
	member       = ruletest.Member[*server]
	conversation = ruletest.Conversation[*server]
)

func at(epoch, index uint64) position { return position{Term: epoch, Index: index} }

func in(epoch uint64) header { return header{epoch, nobody} }

// stored returns one of three voters, with a log of the given epochs.
func stored(q quorumState, log ...uint64) conversation {
	return conversation{Protocol: family(), Voters: []rule.Peer{0, 1, 2}, Stored: func(tx *rule.Tx, s *server) {
		s.quorum.Set(tx, q)
		s.log.Append(tx, ruletest.Entries(log...)...)
	}}
}

// campaigning returns a candidate in epoch 5, which win makes the leader.
func campaigning(log ...uint64) conversation { return stored(quorumState{5, 0, nobody}, log...) }

func win(m *member) { m.Receive(1, voteResponse{in(5), false, true}) }

// following returns a follower of member 1 in epoch 5.
func following(log ...uint64) conversation { return stored(quorumState{5, nobody, 1}, log...) }

func fetchAt(last position, highWatermark uint64) fetchRequest {
	return fetchRequest{header: in(5), Last: last, HighWatermark: highWatermark, Answered: true}
}

func stateOf(tx *rule.Tx, s *server) any       { return s.state.Get(tx) }
func quorumOf(tx *rule.Tx, s *server) any      { return s.quorum.Get(tx) }
func lastOf(tx *rule.Tx, s *server) any        { return s.log.Last(tx) }
func highWatermark(tx *rule.Tx, s *server) any { return s.log.Committed(tx) }
