package app

import (
	"context"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/internal/ruletap"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/timeline"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/trace"
)

// RecordTimeline connects a recorder to the node's events and rule tables, and has the node remember
// proposers. Call it before Start.
func (p *Prepared) RecordTimeline() *timeline.Recorder {
	r, run, t := timeline.New(p.cfg.validatorName), p.engine.Run, &p.cfg.Trace
	p.engine.Run = func(ctx context.Context, tree *node.Tree) error { return run(ruletap.With(ctx, r), tree) }
	t.Consensus, t.Chain = trace.Tee(t.Consensus, r.Consensus), trace.Tee(t.Chain, r.Chain)
	if p.engine.Forks == nil && !p.protocol.Traits.Merges {
		p.proposers = new(proposers)
		t.Consensus = trace.Tee(t.Consensus, p.proposers.observe)
	}
	return r
}

// Ledger is the body of /ledger.
type Ledger struct {
	api.Ledger
	*spec.Schema // nil if the ledger has none
}

// Ledger describes the version of the ledger that is in force.
func (n *Node) Ledger(ctx context.Context) (Ledger, error) {
	s, _, err := n.stateAt(ctx, 0)
	if err != nil {
		return Ledger{}, err
	}
	a := n.app
	schema := s.schema()
	actions := a.Actions
	if schema != nil {
		actions = a.ActionsOf(schema.Version)
	}
	l := api.Ledger{Name: a.Name, Tables: append([]string{}, a.Tables...), Addresses: map[string][]string{}, Genesis: n.identity.Genesis}
	if schema != nil {
		l.Tables = slices.DeleteFunc(l.Tables, func(name string) bool { // the dashboard and the commands would list them
			return slices.ContainsFunc(schema.TableTypes, func(t spec.TableSchema) bool { return t.Name == name && t.OfOtherVersion })
		})
	}
	l.ChecksumAddresses = a.codec != nil
	for _, action := range actions {
		for _, f := range action.Fields {
			if f.Kind == spec.Address {
				l.Addresses[action.Name] = append(l.Addresses[action.Name], f.Name)
			}
		}
	}
	return Ledger{l, schema}, nil
}

// TxsWithPrefix implements api.Node.
func (n *Node) TxsWithPrefix(ctx context.Context, digits string, limit int) (found []chain.Hash, err error) {
	err = n.pastLookups.With(ctx, 1, func(ctx context.Context) error {
		found, err = n.Core.TxsWithPrefix(ctx, digits, limit)
		return err
	})
	return found, err
}

// author returns the name of the validator that signed a header, or "" if headers are not signed.
func (n *Node) author(h *chain.Header) string {
	if n.forks == nil {
		return ""
	}
	key := n.forks.Author(h)
	return n.cfg.validatorName(consensus.ID(key[:]))
}

// ownName returns the name of the node's key, or "" if it has none.
func (n *Node) ownName() string {
	if n.cfg.Key.IsZero() {
		return ""
	}
	key := n.cfg.Key.Public()
	return n.cfg.validatorName(consensus.ID(key[:]))
}
