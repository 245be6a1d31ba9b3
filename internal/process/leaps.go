package process

import (
	"errors"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/store"
)

// Without its file, a store's count leaps to the clock. That also happens to an older copy which is started at
// another path, and the leap alone must not make that copy look newer than its original. So the store lists its
// leaps, and a leap counts only towards a file that has reached its end.

const (
	leapsSuffix = "/leaps" // of GuardConfig.Key; v0.10.0 could not read a longer value under that key itself
	leapsMax    = 64       // a container may lose its file at every start
)

// leap is two successive generations of a store.
type leap struct {
	_        struct{} `cbor:",toarray"`
	From, To uint64
}

func (g *Guard) leapsKey() []byte { return []byte(g.config.Key + leapsSuffix) }

// storedLeaps returns the store's newest leaps, in ascending order.
func (g *Guard) storedLeaps() (leaps []leap, _ error) {
	raw, err := g.config.Store.Get(g.leapsKey())
	if errors.Is(err, store.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if err := chain.Unmarshal(raw, &leaps); err != nil {
		return nil, fmt.Errorf("recovery: %s is corrupt: %w", g.leapsKey(), err)
	}
	return leaps, nil
}

// generationAgainst returns the store's generation without the leaps that a file has not seen.
func (g *Guard) generationAgainst(file uint64) uint64 {
	generation := g.generation
	for _, l := range g.leaps {
		if file < l.To && l.To <= g.generation {
			generation -= l.To - l.From - 1
		}
	}
	return generation
}

// noteLeap adds the change of the list to the batch that stores the next generation.
func (g *Guard) noteLeap(b *store.Batch) error {
	if g.replaces { // it is safe to sign with, so it must pass the lost store's file too
		b.Delete(g.leapsKey())
		return nil
	}
	if !g.missing {
		return nil
	}
	from, err1 := g.stored() // a second guard may have written since the start
	leaps, err2 := g.storedLeaps()
	if err := errors.Join(err1, err2); err != nil || g.generation <= from+1 {
		return err
	}
	leaps = append(leaps, leap{From: from, To: g.generation})
	raw, err := chain.Marshal(leaps[max(len(leaps)-leapsMax, 0):])
	if err == nil {
		b.Put(g.leapsKey(), raw)
	}
	return err
}
