package governor

import (
	"slices"
	"strings"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/peersharing"
	"github.com/synodkit/synod/stm"
)

// addressesMax bounds the addresses of a peer that is no root. It is below failedMax, so that each is
// tried before the peer is forgotten.
const addressesMax = peersharing.OwnAddrsMax

// ranked returns addrs as Config.Rank orders and spells them.
func (c Config) ranked(addrs ...string) []string {
	if c.Rank == nil {
		return addrs
	}
	return c.Rank(addrs)
}

// withRoots adds the roots, whose addresses keep the configured order.
func (b book) withRoots(cfg Config) book {
	for _, addr := range cfg.Roots {
		if canonical := cfg.ranked(addr); len(canonical) > 0 { // else each dial reports what is wrong with it
			addr = canonical[0]
		}
		id := peersharing.PeerOf(addr)
		p, known := b.peers.Get(id)
		if !known {
			p = Peer{ID: id, Addr: addr, Root: true}
		}
		p.addAlternate(addr)
		b.peers = b.peers.Set(id, p)
	}
	return b
}

func (p *Peer) addAlternate(addr string) {
	others := strings.Fields(p.alternates)
	if addr != p.Addr && !slices.Contains(others, addr) && (p.Root || 1+len(others) < addressesMax) {
		p.alternates += " " + addr
	}
}

// rotate makes the next address the one to dial.
func (p *Peer) rotate() {
	if others := strings.Fields(p.alternates); len(others) > 0 {
		p.Addr, p.alternates = others[0], strings.Join(append(others[1:], p.Addr), " ")
	}
}

// sharedAddr returns the address of a connected peer that others may be given, or "". An inbound
// connection does not confirm an address that came from a third party.
func (p Peer) sharedAddr() string {
	if p.Root || p.Source == p.ID || p.Dialled && !p.dialling {
		return p.Addr
	}
	if p.Source == "" && p.announced == "" { // it comes from this program, as from its saved peers
		return p.Addr
	}
	return p.announced
}

// ShareAll is like Share, and fills the remaining room with further addresses of the same peers: those
// from the configuration, and those that the peers gave themselves.
func (g *Governor) ShareAll(tx *stm.Tx, asker p2p.PeerID, most int) []string {
	first := g.Share(tx, asker, most)
	all := slices.Clone(first)
	for _, addr := range first {
		if p, _ := g.book.Get(tx).peers.Get(peersharing.PeerOf(addr)); p.Root || p.Source == p.ID {
			all = append(all, strings.Fields(p.alternates)...)
		}
	}
	return all[:min(most, len(all))]
}
