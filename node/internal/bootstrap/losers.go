package bootstrap

import (
	"slices"

	"github.com/synodkit/synod/chain"
)

// losers returns the peers whose chains are reachable, but have lost by density.
func losers(selection chain.Fragment, compared, contenders []Peer) []Peer {
	return slices.DeleteFunc(slices.Clone(compared), func(p Peer) bool {
		_, reachable := p.Headers.Index(selection.Anchor().Point)
		return !reachable || slices.ContainsFunc(contenders, func(c Peer) bool { return c.ID == p.ID })
	})
}

// addLosers provides for winners that have headers but bring no bodies. A lost chain is fetched as far as
// that makes none of it final, so that producers build on each other's blocks. After PublicAfter,
// losers of a better origin than all winners are compared among themselves only.
func (r Rule) addLosers(v *Verdict, s State, selection chain.Fragment, winners []Peer) {
	var preferred []Peer
	for _, p := range v.losers {
		fork := intersection(append([]Peer{p}, winners...))
		v.Chains[p.ID] = UpTo(p.Headers, fork.BlockNo+chain.BlockNo(r.K))
		if !slices.ContainsFunc(winners, func(w Peer) bool { return w.Origin <= p.Origin }) {
			preferred = append(preferred, p)
		}
	}
	v.overruled = len(preferred) >= r.PeersMin
	if !v.overruled || s.overruled < r.PublicAfter {
		return
	}
	preferred, shared := r.contenders(selection, preferred)
	for _, p := range preferred {
		v.Chains[p.ID] = UpTo(p.Headers, shared.BlockNo+chain.BlockNo(r.K))
	}
}
