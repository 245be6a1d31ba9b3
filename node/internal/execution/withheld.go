package execution

import (
	"maps"
	"math"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/mempool"
)

// Withheld returns the pending transactions that no batch should hold. omitted has those that derived
// blocks have left out, and loses those that need no more attention.
//
// An omitted transaction is withheld until Body would take it. Moreover, a derived block takes
// transactions in the order of the batches, whatever their fees. While a limit of the ledger's own ends
// blocks, such as one on work, whatever would take the place of a better transaction is withheld too.
func (b *Builder) Withheld(omitted map[chain.Hash]bool) map[chain.Hash]bool {
	trial := *b // it keeps what Select returns
	next := trial.limitedBlock()
	trial.BodyBytesMax = b.BodyBytesMax
	ranked := slices.DeleteFunc(trial.Best(math.MaxInt), func(e mempool.Entry[any]) bool { return !omitted[e.ID] })
	least, overtaken := math.Inf(1), map[chain.Hash]bool{}
	for _, e := range next {
		least = min(least, b.worth(e))
	}
	for _, e := range next {
		if omitted[e.ID] && b.worth(e) > least {
			overtaken[e.ID] = true
		}
	}
	for _, e := range trial.Includable(ranked) {
		if !overtaken[e.ID] {
			delete(omitted, e.ID)
		}
	}
	withheld := maps.Clone(omitted)
	if len(next) == 0 {
		return withheld
	}
	// Nodes rank equal fees by arrival, and so disagree on which of them come next. Withholding those can
	// leave a block partly empty, so it is done only for a better transaction that has been left out.
	for e := range b.Pool.All() {
		if worth := b.worth(e); worth < least || worth == least && len(overtaken) > 0 {
			withheld[e.ID] = true
		}
	}
	for _, e := range next {
		delete(withheld, e.ID)
	}
	return withheld
}

// limitedBlock returns the best transactions for a derived block, or nil if its bytes end that block.
// It changes BodyBytesMax and Taken.
func (b *Builder) limitedBlock() []mempool.Entry[any] {
	b.Taken = map[chain.Hash]bool{}
	for e := range b.Pool.All() {
		if len(e.Raw) > b.BodyBytesMax { // perhaps no validator proposes it, so it must hold up no other
			b.Taken[e.ID] = true
		}
	}
	b.BodyBytesMax = DerivedBytesMax
	entries, body := b.Fill()
	held := among(entries, b.transactions(body))
	if entryBytes(held) >= DerivedBytesMax-DerivedBytesMax/4 && len(b.Includable(b.Omitted(entries, body))) == 0 {
		return nil
	}
	return held
}

// worth returns what the pool ranks a transaction by.
func (b *Builder) worth(e mempool.Entry[any]) float64 {
	describer := b.Executor.ext.Describer
	if describer == nil {
		return 0
	}
	traits := describer.Traits(e.X)
	return float64(traits.Value) / float64(max(traits.Space, 1))
}
