package machine

import (
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/stm/persist"
)

const queuedMax = 1024

// letter is a message with its sender.
type letter struct {
	peer p2p.PeerID
	body []byte
}

// mailbox is a queue of messages, bounded by count and bytes, that one task empties.
type mailbox struct {
	bytesMax int
	bytes    stm.Var[int]
	letters  stm.Var[persist.Seq[letter]]
}

// put adds a message, and reports false if there is no room.
func (m *mailbox) put(tx *stm.Tx, l letter) bool {
	letters, size := m.letters.Get(tx), m.bytes.Get(tx)+len(l.body)
	if letters.Len() == queuedMax || size > m.bytesMax {
		return false
	}
	m.letters.Set(tx, letters.Append(l))
	m.bytes.Set(tx, size)
	return true
}

// takeAll never waits.
func (m *mailbox) takeAll(tx *stm.Tx) (all []letter) {
	for _, l := range m.letters.Get(tx).All() {
		all = append(all, l)
	}
	if len(all) > 0 {
		m.letters.Set(tx, persist.Seq[letter]{})
		m.bytes.Set(tx, 0)
	}
	return all
}

func (m *mailbox) await(tx *stm.Tx) []letter {
	all := m.takeAll(tx)
	tx.Check(len(all) > 0)
	return all
}
