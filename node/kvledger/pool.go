package kvledger

import (
	"cmp"
	"encoding/binary"
	"math"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/mempool"
)

// unixMax is a time that no chain reaches, and that time.Unix can represent.
const unixMax = 1 << 40

// part returns the transaction's one part for the mempool, although Charge may read more. That is
// safe because Body checks each transaction again.
func (x *transaction) part() string {
	if x.fromNode() {
		return stakeKey
	}
	return string(x.sender[:])
}

// Traits implements mempool.Describer. A transaction ranks by its fee for each unit of space, and
// competes with others of the same sender and nonce.
func (l *chainLedger) Traits(tx Tx) mempool.Traits {
	x := tx.parsed
	if x.fromNode() {
		return mempool.Traits{
			Value:       math.MaxUint64, // fees must not crowd it out
			Space:       1,
			Parts:       []string{x.part()},
			RecheckFrom: 1,                  // any block may outdate it
			Reserved:    x.heartbeat != nil, // or a full mempool could get a correct validator jailed
		}
	}
	traits := mempool.Traits{
		Value: x.fee,
		Space: cmp.Or(l.rules.of(x.version), l.rules).spaceOf(x),
		Place: string(binary.BigEndian.AppendUint64(x.sender[:], x.nonce)),
		Parts: []string{x.part()},
	}
	if x.expires != 0 {
		expires := min(x.expires, unixMax)
		traits.RecheckFrom = l.genesis.SlotAt(time.Unix(expires, 0)) + 1
		// A block's time is rounded down, so any slot that starts within the last second can hold it
		// (TestExpiryInChecksAndTraits).
		traits.ExpiredFrom = l.genesis.SlotAt(time.Unix(expires, int64(time.Second-1))) + 1
	}
	return traits
}

// Changed names a block's senders under App.ChargeBySender, and otherwise everything. A block without
// signed transactions may begin a version, or show that the best pending ones are stale.
func (l *chainLedger) Changed(b chain.Block) []string {
	everything := []string{mempool.AllParts}
	raws, _ := l.Transactions(b) // of a block that was applied
	var parts []string
	signed := false
	for _, raw := range raws {
		var x transaction
		if err := x.decodeFields(raw); err != nil {
			return everything
		}
		if x.evidence != nil {
			return everything // it has no sender, and App.Punish may change any account
		}
		if !x.fromNode() {
			if r := l.rules.of(x.version); r == nil || !r.chargeBySender {
				return everything // App.Charge may read anything that the block has changed
			}
			signed = true
		}
		parts = append(parts, x.part())
	}
	if !signed {
		return everything
	}
	return parts
}

// Adopt returns from, with the pending writes of to except for those of some senders.
func (*chainLedger) Adopt(to, from State, parts []string) State {
	pending, _ := to.pending.(pendingWrites)
	from.pending = pending.without(parts)
	return from
}

// Sequence implements mempool.Sequencer. Evidence and heartbeats have no nonce.
func (*chainLedger) Sequence(tx Tx) (sender string, nonce uint64) {
	if tx.parsed.fromNode() {
		return "", 0
	}
	return tx.parsed.part(), tx.parsed.nonce
}
