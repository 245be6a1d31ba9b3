package snowman

import (
	"strconv"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// What a member has learnt about the others outlasts the epoch. Otherwise each change of stake would make
// it wait again for members that are down, and time out on those that are far away.
const benchedNote, doublingsNote = "benched", "doublings"

func (s *state) setBenched(tx *rule.Tx, members []rule.Peer) {
	s.benched.Set(tx, members)
	tx.Early(rule.Host, host.Note{Key: benchedNote, Value: s.names.Encode(members...)})
}

func (s *state) setDoublings(tx *rule.Tx, b backoff) {
	s.backoff.Set(tx, b)
	tx.Early(rule.Host, host.Note{Key: doublingsNote, Value: strconv.Itoa(b.Doublings)})
}

func notedBackoff(e host.Epoch) backoff {
	doublings, _ := strconv.Atoi(e.Notes[doublingsNote]) // 0 without a note
	return backoff{Doublings: doublings}
}
