package compare

import (
	"context"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

// counts are sums over all nodes. Busy is in microseconds.
type counts struct{ Messages, Bytes, Signed, Verified, Syncs, Busy int64 }

// totals returns the counts since the start.
func (w *world) totals(ctx context.Context) (counts, error) {
	sent := w.net.TotalBytesSent()
	return stm.Query(ctx, func(tx *stm.Tx) counts {
		c := w.counts
		for _, m := range w.machines {
			own := m.signatures(tx)
			c.Signed, c.Verified, c.Busy = c.Signed+own.Signed, c.Verified+own.Verified, c.Busy+m.cpu.busy.Microseconds()
		}
		c.Bytes = sent
		return c
	})
}

// signatures returns the counts of those that a machine has made and checked for consensus.
func (m *machine) signatures(tx *stm.Tx) counts {
	status, _ := m.node.Core.Consensus(tx) // zero without votes
	c := counts{Signed: int64(status.Stats.Signed), Verified: int64(status.Stats.Verified) + m.headerChecks}
	if m.engine.Forks != nil {
		c.Signed += int64(m.node.Core.Forged(tx))
	}
	return c
}

// countSyncs returns the context for a disk, which passes a fail point once in each sync.
func (w *world) countSyncs(ctx context.Context) context.Context {
	return env.WithFaults(ctx, func(site string) error {
		if site == simdisk.SyncFault {
			w.counts.Syncs++
		}
		return nil
	})
}

// countHeaderChecks counts each signed header once, since engines cache their verdicts.
func (m *machine) countHeaderChecks(e *node.Engine) {
	if e.Forks == nil || e.Forks.CheckHeader == nil {
		return
	}
	check, seen := e.Forks.CheckHeader, map[chain.Hash]bool{}
	e.Forks.CheckHeader = func(h *chain.Header) error {
		if !seen[h.Hash()] {
			seen[h.Hash()] = true
			m.headerChecks++
		}
		return check(h)
	}
}

type tap = func(*p2p.Session, table.Step) error

// tapOf counts the messages that a machine sends, and makes them wait for its processor.
func (w *world) tapOf(ctx context.Context, m *machine) tap {
	return func(_ *p2p.Session, step table.Step) error {
		if !step.Sent {
			m.cpu.hash(ctx, step.Bytes)
			return nil
		}
		w.counts.Messages++
		return m.compute(ctx)
	}
}

// countedNetwork puts a tap on all sessions of a node.
type countedNetwork struct {
	*simnet.Node
	tap tap
}

func (n countedNetwork) Open(ctx context.Context, peer p2p.PeerID, protocol string) (p2p.Stream, error) {
	stream, err := n.Node.Open(ctx, peer, protocol)
	if err != nil {
		return nil, err
	}
	return &countedStream{stream, n.tap}, nil
}

func (n countedNetwork) Accept(ctx context.Context) (p2p.Incoming, error) {
	in, err := n.Node.Accept(ctx)
	if err == nil {
		in.Stream = &countedStream{in.Stream, n.tap}
	}
	return in, err
}

type countedStream struct {
	p2p.Stream
	tap tap
}

// Tap is called by p2p.NewSession.
func (s countedStream) Tap() tap { return s.tap }
