package logcore

import (
	"context"
	"slices"

	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/internal/loop"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/stm"
)

type outbox struct {
	to rule.Peer
	loop.Queue[any]
}

// SetPeers names the members for which messages are queued. Messages to others are dropped.
func (c *Core) SetPeers(tx *stm.Tx, peers []rule.Peer) {
	boxes := make([]outbox, len(peers))
	for i, p := range peers {
		var known bool
		if boxes[i], known = c.outbox(tx, p); !known {
			boxes[i] = outbox{p, loop.NewQueue[any]("log outbox")}
		}
	}
	c.outboxes.Set(tx, boxes)
}

func (c *Core) outbox(tx *stm.Tx, to rule.Peer) (outbox, bool) {
	boxes := c.outboxes.Get(tx)
	if i := slices.IndexFunc(boxes, func(b outbox) bool { return b.to == to }); i >= 0 {
		return boxes[i], true
	}
	return outbox{}, false
}

// Take removes the messages that wait for a member, oldest first.
func (c *Core) Take(tx *stm.Tx, to rule.Peer) []any {
	box, ok := c.outbox(tx, to)
	if !ok {
		return nil
	}
	messages := box.Take(tx).Values()
	if len(messages) > 0 && c.Stalled.Get(tx) && c.Leads(tx) {
		return nil
	}
	return messages
}

// LeadershipID identifies the term in which this member leads. It is 0 if it does not lead or is stalled.
func (c *Core) LeadershipID(tx *stm.Tx) uint64 {
	if !c.Leads(tx) || c.Stalled.Get(tx) {
		return 0
	}
	return c.Leadership.Get(tx).Term + 1
}

// dropBacklogs is for a leader that steps down. Members would take its queued entries for a sign that
// it still leads, and elect no other until a slow link has carried them all. Other messages stay,
// since one of them may name the successor.
func (c *Core) dropBacklogs(tx *stm.Tx, self rule.Peer) {
	for _, box := range c.outboxes.Get(tx) {
		queued := 0
		for _, body := range box.Take(tx).Values() {
			size := c.entryBytes(rule.Message{From: self, To: box.to, Body: body})
			if queued += size; size == 0 || queued <= stepDownBytesMax {
				box.Put(tx, body, 1)
			}
		}
	}
}

// Offer gives the rules messages, and returns stm.ErrRetry while they have no room. Before and after
// Run the messages are lost. The App's task must use Tell instead.
func (c *Core) Offer(tx *stm.Tx, from rule.Peer, messages ...any) error {
	if rules := c.rules.Get(tx); rules != nil && !rules.Offer(tx, from, messages...) {
		return stm.ErrRetry
	}
	return nil
}

// Tell queues a message of the host's for the rules. It does not wait.
func (c *Core) Tell(tx *stm.Tx, message any) {
	c.requests.Put(tx, &Request{body: func(uint64) any { return message }}, 1)
}

// out takes what the rules send, on their task. A stalled leader sends nothing, so that the others
// elect a new one.
func (c *Core) out(ctx context.Context, self rule.Peer, ms []rule.Message) error {
	return stm.Do(ctx, func(tx *stm.Tx) error {
		queued := false
		for _, m := range ms {
			if m.To != rule.Host {
				c.send(tx, self, m)
				continue
			}
			if halt, ok := m.Body.(replog.Halt); ok {
				return halt.Err
			}
			if weight := c.observe(tx, self, m.Body); weight > 0 {
				tx.Check(queued || c.events.Weight(tx) < backlogBytesMax)
				c.events.Put(tx, m.Body, weight)
				queued = true
			}
		}
		return nil
	})
}

func (c *Core) send(tx *stm.Tx, self rule.Peer, m rule.Message) {
	if c.Stalled.Get(tx) && c.Leads(tx) {
		return
	}
	for _, box := range c.outboxes.Get(tx) {
		if box.to != self && (m.To == box.to || m.To == rule.All) {
			box.PutLossy(tx, m.Body, 1, outboxMax)
		}
	}
}

// observe publishes a report at once, however slow the App is. It returns the report's weight in
// the App's backlog, or 0 if the App does not need it.
func (c *Core) observe(tx *stm.Tx, self rule.Peer, report any) int {
	weight := 2 * EntryOverhead
	switch r := report.(type) {
	case replog.Committed:
		c.Committed.Set(tx, r.First+uint64(len(r.Entries))-1)
		for i := range r.Entries {
			weight += EntryOverhead + len(r.Entries[i].Data)
		}
	case replog.Leadership:
		if r == c.Leadership.Get(tx) {
			return 0
		}
		if c.Leads(tx) {
			c.dropBacklogs(tx, self)
			for _, t := range c.transfers.Get(tx) {
				c.answerTransfer(tx, t.id, nil, leadershipLost())
			}
		}
		c.Leadership.Set(tx, r)
		c.leads.Set(tx, r.Known && r.Leader == self)
		c.Progress.Set(tx, replog.Progress{})
	case replog.HandedOver:
		c.answerTransfer(tx, r.ID, r.Term, nil)
		return 0
	case replog.Declined:
		if c.answerTransfer(tx, r.ID, nil, &replog.RequestError{Cause: r.Cause, Detail: r.Detail}) {
			return 0
		}
	case replog.Configured:
		c.Voters.Set(tx, r.Config)
		return 0
	case replog.Progress:
		c.Progress.Set(tx, r)
		return 0
	case replog.FetchSnapshot:
		c.Fetch.Set(tx, &r)
		return 0
	case interface{ BacklogBytes() int }:
		weight += r.BacklogBytes()
	}
	return weight
}
