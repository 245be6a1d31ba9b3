package coin

import (
	"errors"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
)

const (
	batchMax    = 512     // signatures verified together: a bad one costs its batch again, and no other
	verifiedMax = 1 << 16 // transfers remembered in each of two generations: twice a default mempool
)

// verify verifies the signatures of transfers of this network, whose bytes are raw, in batches. It gives the place of the first bad one, with a *[SignatureError].
func (l Ledger) verify(ts []Transfer, raw [][]byte) (int, error) {
	for at := 0; at < len(ts); at += batchMax {
		end := min(at+batchMax, len(ts))
		if i, err := l.verifyBatch(ts[at:end], raw[at:end]); err != nil {
			return at + i, err
		}
	}
	return -1, nil
}

// VerifyBatch implements mempool.BatchVerifier.
func (l Ledger) VerifyBatch(raws [][]byte) {
	ts, signed := make([]Transfer, 0, len(raws)), make([][]byte, 0, len(raws))
	for _, raw := range raws {
		if t, err := parseTransfer(raw, l.staking != nil); err == nil && t.Evidence == nil && l.ours(t) == nil {
			ts, signed = append(ts, t), append(signed, raw)
		}
	}
	_, _ = l.verify(ts, signed) // Parse reports the invalid ones
}

func (l Ledger) verifyBatch(ts []Transfer, raw [][]byte) (int, error) {
	var batch sign.Batch
	var places []int
	var ids []chain.Hash
	for i, t := range ts {
		if t.Evidence != nil {
			if err := l.staking.verifyEvidence(*t.Evidence); err != nil {
				return i, err
			}
		} else if id := chain.HashOf(raw[i]); !l.known.Has(id) {
			batch.Add(domainOf(l.genesis), t.From, t.content(), t.Signature)
			places, ids = append(places, i), append(ids, id)
		}
	}
	err := batch.Verify()
	if err == nil {
		l.known.Add(ids...)
		return -1, nil
	}
	first := 0
	if bad := new(sign.BatchError); errors.As(err, &bad) {
		first = places[bad.Bad[0]]
		for i, id := range ids {
			if _, forged := slices.BinarySearch(bad.Bad, i); !forged {
				l.known.Add(id)
			}
		}
	}
	return first, &SignatureError{ts[first].From, l.genesis}
}
