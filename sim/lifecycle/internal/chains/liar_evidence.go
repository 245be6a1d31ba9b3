package chains

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/lifecycle/internal/liar"
	"github.com/synodkit/synod/sim/lifecycle/internal/trial"
)

// takesEvidence submits evidence as any client can. A ledger takes it only if it punishes at all, the
// evidence is valid, and the offender has not been punished yet.
func (w *network) takesEvidence(ctx context.Context, e ledger.Evidence) bool {
	m := w.trustedNode(ctx, nil)
	if m == nil {
		return false
	}
	n := m.node
	raw := n.EvidenceTransaction(e)
	if raw == nil {
		return false
	}
	ctx, cancel := env.WithTimeout(ctx, requestTimeout)
	defer cancel()
	_, err := n.Submit(ctx, raw)
	return err == nil
}

// frame reports the pairs of facts that liars have heard from correct validators.
func (w *network) frame(ctx context.Context) error {
	pairs := w.heard.Pairs
	w.heard.Pairs = nil
	for _, p := range pairs {
		key := sign.PublicKey([]byte(p.Against))
		for _, m := range w.membersWhere(func(m *member) bool { return !m.accused && m.key.Public() == key }) {
			w.Reach(pathFramed)
			if w.takesEvidence(ctx, ledger.Evidence{Offender: key, First: p.First, Second: p.Second}) {
				return trial.Violated(oracleBlame, "the ledger takes evidence against the correct %s", m.name)
			}
		}
	}
	return nil
}

// replayAfterRestore has a validator remember the votes for the heights that a restore of all members loses.
func (w *network) replayAfterRestore(ctx context.Context, r *rand.Rand) error {
	if w.protocol.Traits.StrictFrom == 0 { // without eras, the manual warns of this
		return nil
	}
	m := pick(r, w.membersWhere(func(m *member) bool { return m.weight > 0 })...)
	err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		s.Go("restore", func(ctx context.Context) error { return w.restoreAll(ctx, r) })
		return w.tell(ctx, r, m, liar.Lies{Replays: r.IntN(2) == 0}, 30*w.slot)
	})
	return cmp.Or(err, w.frame(ctx))
}

// voteTwice has a validator sign facts that are too long for a transaction, and then short ones.
func (w *network) voteTwice(ctx context.Context, r *rand.Rand) error {
	return w.withLiar(ctx, r, anyMember, func(m *member) error {
		m.noticed = false
		m.tap.Conflict = [2][]byte{}
		w.fillBlocks(ctx)
		for _, lies := range []liar.Lies{{Pads: true, Late: true}, {Changes: true, Late: true}, {Changes: true}} {
			if err := w.tell(ctx, r, m, lies, w.timeouts(6)); err != nil {
				return err
			}
		}
		if !m.noticed || m.tap.Conflict[0] == nil {
			return nil
		}
		if err := w.awaitBlocks(ctx, 10+w.finalityLag()); err != nil {
			return err
		}
		if w.takesEvidence(ctx, ledger.Evidence{Offender: m.key.Public(), First: m.tap.Conflict[0], Second: m.tap.Conflict[1]}) {
			return trial.Violated(oraclePunished, "correct nodes have noticed that %s votes twice, and the ledger has not punished it", m.name)
		}
		return nil
	})
}

// fillBlocks has the clients send the longest of their transactions, if blocks may be as large as consensus allows.
func (w *network) fillBlocks(ctx context.Context) {
	const each, drawn = 150, 64
	if w.bodyBytes < chain.BodyBytesMax/2 || w.ledger.Next == nil {
		return
	}
	w.Logf(ctx, "five clients send %d long transactions each", each)
	for _, a := range w.accounts[:clientCount-1] {
		calls := make([]Call, drawn)
		for range each {
			for i := range calls {
				calls[i] = w.ledger.Next(a.rand)
			}
			a.add(slices.MaxFunc(calls, func(a, b Call) int { return a.bytes() - b.bytes() }))
		}
	}
}

func (c Call) bytes() (size int) {
	for _, value := range c.Args {
		size += len(value)
	}
	return size
}
