package txpool

import (
	"crypto/sha256"
	"fmt"

	"github.com/synodkit/synod/interop/abci/internal/blockstore"
)

// strandedAfter is how many idle proposals must leave a transaction out before it is reported.
const strandedAfter = 8

// Stranded notices transactions that an application has lost from a mempool of its own. The Cosmos SDK
// removes them when it executes a block optimistically, even if that block is never decided. The pool
// cannot check them as new again, since the SDK may then refuse them and have them evicted.
//
// An application may leave out any transaction, so Stranded counts only what no ordinary policy explains:
// the application itself has proposed the transaction, which is still valid, and now proposes nothing
// from the pool. The zero value is ready. It is not safe for concurrent use.
type Stranded struct {
	height int64          // of the last proposal
	idle   map[uint64]int // by Entry.Sequence: the idle proposals since the last one with that transaction
}

// NoteProposal takes the pool's entries and what PrepareProposal has returned. Its result is a warning
// about the transactions that have just turned out to be stranded, or nil.
func (s *Stranded) NoteProposal(height int64, entries []Entry, proposed [][]byte) error {
	chosen := map[blockstore.TxHash]bool{}
	for _, raw := range proposed {
		chosen[sha256.Sum256(raw)] = true
	}
	idle := map[uint64]int{}
	for _, e := range entries {
		if chosen[e.hash] {
			idle[e.Sequence] = 0
		}
	}
	// Within one height there is no recheck, at which an application could take a transaction back.
	counts := len(idle) == 0 && height > s.height
	var stranded []Entry
	for _, e := range entries {
		count, proposedBefore := s.idle[e.Sequence]
		if !proposedBefore || chosen[e.hash] {
			continue
		}
		if counts {
			count++
			if count == strandedAfter {
				stranded = append(stranded, e)
			}
		}
		idle[e.Sequence] = count
	}
	s.height, s.idle = height, idle
	if len(stranded) == 0 {
		return nil
	}
	return fmt.Errorf("abci: the application has proposed %d transactions, such as %X, in blocks that were not decided, "+
		"and has since left them out of %d proposals that took nothing from the mempool; if it has optimistic execution and a mempool "+
		"of its own, make it call Mempool().Insert after each successful recheck: see docs/guides/abci.md",
		len(stranded), stranded[0].hash, strandedAfter)
}
