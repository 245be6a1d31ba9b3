package tipheaders

import (
	"sync"

	"github.com/synodkit/synod/chain"
)

type loan struct {
	a, b  *chain.Header
	calls int
}

var (
	mu    sync.Mutex
	loans = map[[2]chain.Tip]loan{}
)

// Lend calls better with the tips of a and b. Meanwhile [Find] returns the headers.
func Lend(a, b *chain.Header, better func(a, b chain.Tip) bool) bool {
	count(a, b, 1)
	defer count(a, b, -1)
	return better(a.Tip(), b.Tip())
}

func count(a, b *chain.Header, change int) {
	tips := [2]chain.Tip{a.Tip(), b.Tip()}
	mu.Lock()
	defer mu.Unlock()
	calls := loans[tips].calls + change
	if calls == 0 {
		delete(loans, tips)
		return
	}
	loans[tips] = loan{a, b, calls}
}

// Find returns the headers of two tips, if they are lent.
func Find(a, b chain.Tip) (headerA, headerB *chain.Header, ok bool) {
	mu.Lock()
	defer mu.Unlock()
	l, ok := loans[[2]chain.Tip{a, b}]
	return l.a, l.b, ok
}
