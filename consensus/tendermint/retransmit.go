package tendermint

import (
	"context"
	"math/bits"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

// A replica that decides nothing for a while sends the votes of its height again: the transport may
// have lost them, or a peer may have been too far behind to keep them. The interval is capped, so
// the time to recover does not depend on how long an outage lasted.
//
// Progress needs no old blocks, since every round brings a proposal. Only the current one is sent
// again, at intervals that double without limit.
const (
	doublingsMax = 2 // of the interval, which starts at the three timeouts of a round
	copiesMax    = 4 // retransmissions after which the feeds drop what is still unread
)

// scheduleRetransmission sets when the next one is due.
func (h *host) scheduleRetransmission(ctx context.Context) {
	c, round := &h.config, uint64(h.gate.at.round)
	var interval time.Duration
	for _, d := range []time.Duration{c.Propose.Timeout(round), c.Prevote.Timeout(round), c.Precommit.Timeout(round)} {
		interval += min(max(d, time.Millisecond), 24*time.Hour)
	}
	h.again = env.Now(ctx).Add(interval << min(h.repeats, doublingsMax))
}

func (h *host) retransmit(ctx context.Context) error {
	h.repeats++
	h.scheduleRetransmission(ctx)
	restart := h.repeats%copiesMax == 0
	var votes, proposals [][]byte
	for _, raw := range h.gate.let {
		switch m := decodeContent(raw); {
		case m.Kind != Proposal:
			votes = append(votes, raw)
		case restart && bits.OnesCount(h.repeats) == 1 && m.Round == h.gate.at.round:
			proposals = append(proposals, raw)
		}
	}
	if restart {
		err := stm.Do(ctx, func(tx *stm.Tx) error {
			h.own.Update(tx, feed.emptied)
			h.relayed.Update(tx, feed.emptied)
			return nil
		})
		if err != nil {
			return err
		}
	}
	return h.tell(ctx, append(votes, proposals...)...)
}

// emptied returns a feed without messages whose numbers go on.
func (f feed) emptied() feed {
	end := f.first + uint64(len(f.raw))
	return feed{first: end, begun: end}
}
