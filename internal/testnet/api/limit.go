package api

import (
	"fmt"
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"
)

const (
	spareMax  = 64 // places beyond one limit
	spareEach = 4  // an address that holds fewer places may take a spare one
)

// underWay ends the text of a refusal by a limit.
const underWay = " are under way already"

// limit bounds how many requests of a kind are under way; one more is refused, not queued.
//
// One address may take all regular places, because all clients behind a proxy have the same. The spare
// places then keep it from shutting out the other addresses.
type limit struct {
	places, spare int
	refused       *atomic.Uint64

	mu    sync.Mutex
	taken int
	held  map[netip.Prefix]int // by source
}

// newLimit returns a limit with spare places, which counts its refusals in refused.
func newLimit(places int, refused *atomic.Uint64) *limit {
	return &limit{places: places, spare: spareOf(places), refused: refused, held: map[netip.Prefix]int{}}
}

// spareOf returns how many spare places a limit has. One below spareEach has none, so no address can
// exceed a limit alone.
func spareOf(places int) int { return min(spareMax, places/spareEach) }

// sourceOf returns a client's IPv4 address, or the subnet of its IPv6 address, since one host can use all of that.
func sourceOf(r *http.Request) netip.Prefix {
	const subnetBits = 64
	remote, _ := netip.ParseAddrPort(r.RemoteAddr) // all clients without an address count as one
	address := remote.Addr().Unmap()
	source, _ := address.Prefix(min(subnetBits, address.BitLen())) // the length fits the address
	return source
}

// enter takes a place, which the caller must give back with leave.
func (l *limit) enter(r *http.Request) (leave func(), _ error) {
	source := sourceOf(r)
	l.mu.Lock()
	defer l.mu.Unlock()
	places := l.places
	if l.held[source] < spareEach {
		places += l.spare
	}
	if l.taken >= places {
		l.refused.Add(1)
		return nil, fmt.Errorf("%d such requests%s", places, underWay)
	}
	l.taken++
	l.held[source]++
	return func() { l.leave(source) }, nil
}

func (l *limit) leave(source netip.Prefix) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.taken--
	l.held[source]--
	if l.held[source] == 0 {
		delete(l.held, source)
	}
}

func (l *limit) guard(f http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		leave, err := l.enter(r)
		if err != nil {
			Unavailable(w, err)
			return
		}
		defer leave()
		f(w, r)
	}
}
