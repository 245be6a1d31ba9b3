package hosted

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// NewGadget returns an engine in which p, a protocol with Traits.Gadget, finalizes the blocks of
// producer, which may be any engine with Forks. Its name is theirs, joined by "-". The voters are the
// ledger's validators after the last final block. Config.Idle and Config.Interval have no effect.
func NewGadget(p host.Protocol, producer *node.Engine, c Config) (*node.Engine, error) {
	if producer != nil && producer.Key.Signer() != nil && c.Key.Signer() != nil && producer.Key.Public() == c.Key.Public() {
		c.Key = producer.Key // they share one guard, which the node watches
	}
	if producer == nil || producer.Forks == nil || producer.Run == nil || producer.ExternalFinality {
		return nil, errors.New("hosted: a gadget's producer must be an engine with Forks and Run, and without finality of its own")
	}
	c.Idle = 0 // it would hide a stall
	g := &gadgetApp{branch: stm.NewVar[*host.Branch](nil).Label("hosted.branch")}
	votes, err := newEngine(p, c, g)
	if err != nil {
		return nil, err
	}
	e := *votes
	e.Name, e.Sessions = votes.Name+"-"+producer.Name, slices.Concat(votes.Sessions, producer.Sessions)
	e.Forks, e.ExternalFinality, e.NetworkTime = producer.Forks, true, producer.NetworkTime
	e.KeyPrefixes = slices.Concat(votes.KeyPrefixes, producer.KeyPrefixes)
	e.StallAfter = max(e.StallAfter, producer.StallAfter)
	e.Finality.Proof = g.justification
	if e.Key.IsZero() {
		e.Key = producer.Key
	}
	e.VerifyEvidence = func(x ledger.Evidence) error {
		if producer.VerifyEvidence != nil && producer.VerifyEvidence(x) == nil {
			return nil
		}
		return votes.VerifyEvidence(x)
	}
	e.Run = func(ctx context.Context, t *node.Tree) error {
		g.chain = t
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			s.Go("producer", func(ctx context.Context) error { return producer.Run(ctx, t) })
			s.Go("best chain", g.follow)
			return votes.Run(ctx, t)
		}, registry.WithName("gadget"))
	}
	return &e, nil
}

// window identifies the selected blocks that the gadget may vote on.
type window struct {
	final, last chain.Tip
	forced      bool
}

// follow keeps the host's branch up to date.
func (g *gadgetApp) follow(ctx context.Context) error {
	var shown window
	var payloads map[chain.Hash][]byte
	for ctx.Err() == nil {
		var headers []*chain.Header
		now, err := stm.Query(ctx, func(tx *stm.Tx) (w window) {
			w, headers = g.window(tx)
			tx.Check(w != shown)
			return w
		})
		if err != nil {
			return err
		}
		branch, known := &host.Branch{After: uint64(now.final.BlockNo), Forced: now.forced}, payloads
		shown, payloads = now, map[chain.Hash][]byte{}
		for _, h := range headers {
			payload := known[h.Hash()]
			if payload == nil {
				payload, err = g.selectedPayload(ctx, h)
			}
			if errors.Is(err, chainsel.ErrNotFound) || errors.Is(err, node.ErrNotNext) {
				shown = window{} // the chain has moved meanwhile
				break
			} else if err != nil {
				return err
			}
			payloads[h.Hash()], branch.Payloads = payload, append(branch.Payloads, payload)
			if g.EndsEpoch(payload) { // its descendants are for the next voters
				break
			}
		}
		if err := stm.Do(ctx, func(tx *stm.Tx) error { g.branch.Set(tx, branch); return nil }); err != nil {
			return err
		}
	}
	return ctx.Err()
}

func (g *gadgetApp) window(tx *stm.Tx) (w window, headers []*chain.Header) {
	w.final = g.chain.Finalized(tx)
	w.forced = g.chain.ForcedThrough(tx) > w.final.BlockNo
	for h := range g.chain.Headers(tx).From(w.final.Point) {
		if w.last, headers = h.Tip(), append(headers, h); len(headers) == host.BranchMax {
			break
		}
	}
	return w, headers
}

func (g *gadgetApp) selectedPayload(ctx context.Context, h *chain.Header) ([]byte, error) {
	b, err := g.chain.Block(ctx, h.BlockNo())
	if err != nil {
		return nil, err
	}
	if b.Header.Hash() != h.Hash() {
		return nil, fmt.Errorf("%w: block %v", chainsel.ErrNotFound, h)
	}
	change, err := g.chain.ValidatorChange(ctx, h)
	return slices.Concat(change[:], b.Bytes()), err
}
