package payment

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
)

const openMax = 4096

// payments coordinates the payments of one Payer.
type payments struct {
	mu        sync.Mutex
	locks     map[string]chan struct{} // closed on release
	queues    map[queueKey]*queue      // of the new payments
	nonces    map[*payment]keyNonce    // of the running payments
	final     map[chain.Hash]uint64    // the highest block with a finished payment, by genesis
	eras      map[chain.Hash]uint64    // in which final holds
	suspended []suspendedSend          // oldest first
	running   int                      // calls of Pay
	serial    uint64
}

type keyNonce struct {
	sender sign.PublicKey
	nonce  uint64
}

// suspendedSend is a call of Pay that has returned ErrPending.
type suspendedSend struct {
	digest chain.Hash
	name   string
}

func newPayments() *payments {
	return &payments{
		locks: map[string]chan struct{}{}, queues: map[queueKey]*queue{}, nonces: map[*payment]keyNonce{},
		final: map[chain.Hash]uint64{}, eras: map[chain.Hash]uint64{},
	}
}

// lock waits until nobody else holds a name.
func (s *payments) lock(ctx context.Context, name string) (unlock func(), _ error) {
	for {
		s.mu.Lock()
		released, held := s.locks[name]
		if !held {
			s.locks[name] = make(chan struct{})
		}
		s.mu.Unlock()
		if !held {
			return func() { s.unlock(name) }, nil
		}
		select {
		case <-released:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

func (s *payments) unlock(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	close(s.locks[name])
	delete(s.locks, name)
}

// isFree reports whether a new payment can take the nonce that a node with a final height has suggested.
// That node may have lost a running payment, or may not have reached a finished one.
func (s *payments) isFree(suggested keyNonce, genesis chain.Hash, final uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, held := range s.nonces {
		if held == suggested {
			return false
		}
	}
	return final >= s.final[genesis]
}

func (s *payments) hold(p *payment, nonce uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.nonces[p] = keyNonce{p.order.Sender, nonce}
}

// release ends a hold. height is that of the payment's block, or 0.
func (s *payments) release(p *payment, height uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.nonces, p)
	if height > 0 {
		genesis := p.entry.record.Genesis
		s.final[genesis] = max(s.final[genesis], height)
	}
}

// open returns a name for a call of Pay: that of a suspended one with the same digest, or a new one.
func (s *payments) open(digest chain.Hash) (string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.serial++
	name := fmt.Sprint(s.serial)
	if i := slices.IndexFunc(s.suspended, func(x suspendedSend) bool { return x.digest == digest }); i >= 0 {
		name = s.suspended[i].name
		s.suspended = slices.Delete(s.suspended, i, i+1)
	}
	if s.running+len(s.suspended) >= openMax {
		return "", fmt.Errorf("client: %d payments are running and %d wait to be repeated, limit is %d", s.running, len(s.suspended), openMax)
	}
	s.running++
	return name, nil
}

func (s *payments) suspend(digest chain.Hash, name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.running--
	s.suspended = append(s.suspended, suspendedSend{digest, name})
}

func (s *payments) finish() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.running--
}
