package numbered

import "github.com/synodkit/synod/stm"

// abandon lets an open call go on without its caller, until its place is needed. Its question is still
// sent and handled, or the writes of a quorum would miss its slower members. But neither that nor its
// answer may hold up the calls that have a caller, or a link would stay full long after a burst.
func (c *client) abandon(tx *stm.Tx, number uint64, k *call) {
	p := c.places.Get(tx)
	p.abandoned = p.abandoned.Set(number, k)
	c.places.Set(tx, p)
	switch s := k.state.Get(tx); {
	case !k.question.begun(tx):
		s.postponed = true
		k.state.Set(tx, s)
		c.out.postpone(tx, number, &k.question)
	case s.answer != nil: // the reply has returned, so a Cancel stops only the answer
		c.cancel(tx, k)
	case !k.written.Get(tx).IsZero():
		c.decline(tx, k)
	}
}

// decline asks the server to finish the reply of an abandoned call, and to send a Failure in place of
// the answer. That is not worth a frame while all such answers fit one part, as after most quorums.
func (c *client) decline(tx *stm.Tx, k *call) {
	server := c.server.Get(tx)
	if int64(c.places.Get(tx).abandoned.Len())*int64(server.answerBytes) <= partBytes {
		return
	}
	s := k.state.Get(tx)
	s.decline = &message{tag: tagCancel, bits: declineBit, text: "only the answer"}
	k.state.Set(tx, s)
	c.out.put(tx, s.number, s.decline)
}

// makeRoom cancels the oldest abandoned calls, until their ends will leave room for what is wanted.
func (c *client) makeRoom(tx *stm.Tx, wanted load) {
	for {
		p := c.places.Get(tx)
		_, k, found := p.abandoned.First()
		if !found || c.fits(tx, p.used.minus(p.freeing).plus(wanted)) {
			return
		}
		if k.question.begun(tx) {
			c.cancel(tx, k)
		} else { // the server knows nothing of it
			c.close(tx, k)
		}
	}
}

// cancel asks the server to end a call that has no caller, unless it has been asked.
func (c *client) cancel(tx *stm.Tx, k *call) {
	p, s := c.places.Get(tx), k.state.Get(tx)
	if s.cancel != nil {
		return
	}
	p.abandoned = p.abandoned.Delete(s.number)
	p.freeing = p.freeing.plus(k.load)
	c.places.Set(tx, p)
	c.withdraw(tx, k)
	s.cancel, s.decline = &message{tag: tagCancel}, nil
	k.state.Set(tx, s)
	c.out.put(tx, s.number, s.cancel)
}

// withdraw drops what a call has not written yet.
func (c *client) withdraw(tx *stm.Tx, k *call) {
	s := k.state.Get(tx)
	for _, m := range [...]*message{&k.question, s.decline, s.cancel} {
		if m != nil {
			c.out.remove(tx, s.number, m)
		}
	}
}
