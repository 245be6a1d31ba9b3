package kvledger

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/seam"
)

const (
	batchMax    = 512     // signatures that are verified together
	verifiedMax = 1 << 16 // transactions remembered in each of two generations: twice a default mempool
)

// verifier checks signatures and evidence. It remembers good signatures, so that a transaction from
// the mempool is not verified again in its block.
type verifier struct {
	domain   sign.Domain
	known    *sign.Known
	evidence atomic.Pointer[func(ledger.Evidence) error]
}

// SetEvidenceVerifier implements ledger.Slashing.
func (v *verifier) SetEvidenceVerifier(verify func(ledger.Evidence) error) { v.evidence.Store(&verify) }

// VerifyBatch implements mempool.BatchVerifier.
func (v *verifier) VerifyBatch(raws [][]byte) {
	txs := make([]*transaction, 0, len(raws))
	for _, raw := range raws {
		if x, err := decodeTx(raw); err == nil && x.evidence == nil {
			txs = append(txs, x)
		}
	}
	_ = v.verify(txs...) // Parse reports the invalid ones
}

// verify returns nil if all signatures and all evidence are valid. A transaction's id covers its
// signature, so a known id needs no second check.
func (v *verifier) verify(txs ...*transaction) error {
	var unknown []*transaction
	for _, x := range txs {
		if x.evidence != nil {
			if err := v.verifyEvidence(*x.evidence); err != nil {
				return err
			}
		} else if !v.known.Has(x.id) {
			unknown = append(unknown, x)
		}
	}
	for batch := range slices.Chunk(unknown, batchMax) {
		if err := v.verifySignatures(batch); err != nil {
			return err
		}
	}
	return nil
}

// verifyAhead verifies signatures in the background, so that verify finds the good ones known. The
// caller must wait for done.
func (v *verifier) verifyAhead(done *sync.WaitGroup, txs []*transaction) {
	if seam.Running() { // the goroutine would outlive a step of the simulation, such as a read of its disk
		return
	}
	unknown := slices.DeleteFunc(slices.Clone(txs), func(x *transaction) bool {
		return x.evidence != nil || v.known.Has(x.id)
	})
	if len(unknown) == 0 {
		return
	}
	done.Add(1)
	go func() {
		defer done.Done()
		_ = v.verifySignatures(unknown) // verify reports the invalid ones
	}()
}

func cutBatch(txs []*transaction) (batch, rest []*transaction) {
	n := min(len(txs), batchMax)
	return txs[:n], txs[n:]
}

func (v *verifier) verifyEvidence(e ledger.Evidence) error {
	if verify := v.evidence.Load(); verify != nil {
		return (*verify)(e)
	}
	return fmt.Errorf("%w: the consensus protocol defines none", ledger.ErrEvidence)
}

// verifySignatures checks signatures as one batch, and remembers the good ones even if others are forged.
func (v *verifier) verifySignatures(txs []*transaction) error {
	var batch sign.Batch
	for _, x := range txs {
		domain := v.domain
		if x.heartbeat != nil {
			domain = heartbeatDomain(domain.Genesis)
		}
		batch.Add(domain, x.sender, x.signed, x.signature)
	}
	err := batch.Verify()
	forged, named := errors.AsType[*sign.BatchError](err)
	if err != nil && !named {
		return err // any signature may be the bad one, so none is remembered
	}
	// A forgery that was remembered would pass its next check (TestNoForgeryInABatchIsRemembered).
	for i, x := range txs {
		if named && slices.Contains(forged.Bad, i) {
			err = fmt.Errorf("kvledger: %w: %v has not signed this for genesis %v",
				sign.ErrSignature, x.sender, v.domain.Genesis)
		} else {
			v.known.Add(x.id)
		}
	}
	return err
}
