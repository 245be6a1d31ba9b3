package simnet

import (
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/sim/record"
	"github.com/synodkit/synod/stm"
)

// letter is what a record knows of a datagram; nil if none is kept.
type letter struct {
	record recorder
	record.Message
	copies int
}

func (w *world) letter(from, to p2p.PeerID, data []byte, copies int) *letter {
	if w.record == nil {
		return nil
	}
	l := &letter{w.record, record.Message{From: string(from), To: string(to), Text: said(data), Detail: rawDetail(data)}, copies}
	if copies == 0 {
		l.Lost = "lost by chance"
	}
	return l
}

// stopped notes whether nothing gets there, and gives it back.
func (l *letter) stopped(stopped bool) bool {
	if l != nil && stopped && l.copies > 0 {
		l.Lost = "lost: there is no way"
	}
	return stopped
}

func (l *letter) sent() {
	if l == nil {
		return
	}
	for range max(l.copies, 1) {
		l.record.Sent(l, l.Message, 1)
	}
}

func (l *letter) got(tx *stm.Tx) {
	if l != nil {
		tx.OnCommit(func() { l.record.Got(l, 1) })
	}
}
