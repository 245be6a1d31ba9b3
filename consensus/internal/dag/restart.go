package dag

import (
	"fmt"
	"slices"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// When all members are restored from one backup, the old graph cannot go on, because each member's
// vertices were only in its own store. They begin a new one at a multiple of restartGap, at least
// that far ahead, so that nobody signs in a round that it has forgotten.
//
// The durable "proposed round" records this, since it never gets so far ahead of a commit otherwise.
// The multiple has the parity of the backup's last decision, which may still be unapplied.
// All members must compute the same round, so none of this may ever change.
const restartGap = 1 << 32

// recoverRoundsMax bounds the search for stored headers while the last commit is unknown.
const recoverRoundsMax = 1 << 12

// Recover implements host.Family.Recover. A member that returns alone needs nothing: it gets the
// graph from the others, and the host keeps it silent until its old rounds are pruned.
func (s *State) Recover(tx *rule.Tx, r host.Recovery) error {
	if !r.Restart {
		return nil
	}
	multiple := uint64(2)
	if len(r.Proof) > 0 {
		last, err := s.decodeProof(r.Proof)
		if err != nil {
			return fmt.Errorf("%s: the proof of height %d: %w", s.Name, r.Height, err)
		}
		multiple += last.Round / restartGap
	} else if r.Height >= s.Epoch.First {
		return fmt.Errorf("%s: the backup lacks decision %d, as it does directly after a state sync; take another", s.Name, r.Height)
	}
	s.proposed.Set(tx, (multiple+(multiple+r.Height)%2)*restartGap)
	return nil
}

// beginNewGraph acts on a restart until a later decision replaces it. Each member gets an empty vertex
// that counts as ordered, so the next headers have a quorum to link to. Replicas that know of no
// restart learn the next decision from its certificate, and need none of those vertices.
func (s *State) beginNewGraph(tx *rule.Tx, applied uint64) {
	last, proposed := s.committed.Get(tx), s.proposed.Get(tx)
	if last.Height != applied || proposed < last.Round+restartGap {
		return
	}
	height, round := applied+(applied+proposed/restartGap)%2, proposed-proposed%restartGap
	c := Commit{Height: height, Round: round, Horizon: round, Ordered: slices.Repeat([]uint64{round}, len(s.weights))}
	s.moveTo(tx, c)
	s.unapplied.Set(tx, nil)
	s.prune(tx, c)
	for member := range s.weights {
		s.Accept(tx, Vertex{Ref: Ref{Round: round, Author: rule.Peer(member)}, State: Stored})
	}
}

// firstStored returns the round from which the member's stored headers can matter.
func (s *State) firstStored(tx *rule.Tx, applied uint64) uint64 {
	if last := s.committed.Get(tx); last.Height >= applied {
		return last.floor()
	}
	return max(s.proposed.Get(tx), recoverRoundsMax) - recoverRoundsMax // after a state sync
}
