package payment

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/env"
)

// restMax bounds the time for which a payment in a line does not ask. The node may have dropped it.
const restMax = 10 * time.Second

// lines spares polls. A key's payments that the node holds stand in a line, by their nonces. None can be
// final before the first, so the others rest until one leaves. A line only delays polls, and decides no outcome.
type lines struct {
	mu    sync.Mutex
	byKey map[sign.PublicKey][]place
}

type place struct {
	payment *payment
	nonce   uint64
	wake    chan struct{} // has room for one signal, so that none is lost during a poll
}

func indexOf(line []place, p *payment) int {
	return slices.IndexFunc(line, func(x place) bool { return x.payment == p })
}

// enter puts a payment into its key's line, unless it is there.
func (l *lines) enter(p *payment) {
	l.mu.Lock()
	defer l.mu.Unlock()
	line, nonce := l.byKey[p.order.Sender], p.entry.record.Nonce
	if indexOf(line, p) >= 0 {
		return
	}
	i, _ := slices.BinarySearchFunc(line, nonce, func(x place, nonce uint64) int { return cmp.Compare(x.nonce, nonce) })
	l.byKey[p.order.Sender] = slices.Insert(line, i, place{p, nonce, make(chan struct{}, 1)})
}

// leave takes a payment out of its line, and wakes the first ones. Whatever has become of it may have become of them.
func (l *lines) leave(p *payment) {
	l.mu.Lock()
	defer l.mu.Unlock()
	line := l.byKey[p.order.Sender]
	i := indexOf(line, p)
	if i < 0 {
		return
	}
	line = slices.Delete(line, i, i+1)
	l.byKey[p.order.Sender] = line
	if len(line) == 0 {
		delete(l.byKey, p.order.Sender)
	}
	for _, x := range line[:min(len(line), requestsAtOnce)] {
		select {
		case x.wake <- struct{}{}:
		default:
		}
	}
}

// rest returns once a payment should poll, or ctx has ended.
func (l *lines) rest(ctx context.Context, p *payment) {
	l.mu.Lock()
	var wake chan struct{}
	if line := l.byKey[p.order.Sender]; indexOf(line, p) > 0 {
		wake = line[indexOf(line, p)].wake
	}
	l.mu.Unlock()
	if wake == nil {
		return
	}
	ctx, cancel := env.WithTimeout(ctx, restMax)
	defer cancel()
	select {
	case <-wake:
	case <-ctx.Done():
	}
}
