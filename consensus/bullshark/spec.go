package bullshark

import (
	"cmp"
	"fmt"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/dag"
	"github.com/synodkit/synod/consensus/internal/opaque"
	"github.com/synodkit/synod/consensus/rule"
)

// Spec returns what package assure verifies of [Protocol].
//
//go:noinline
func Spec() host.Spec[*State] { return opaque.Spec[State](newSpec()) }

func newSpec() host.Spec[*state] {
	s := dag.Spec(family(), shared)
	common := s.Invariant
	s.Invariant = func(tx *rule.Tx, members []*state) error { return cmp.Or(common(tx, members), invariant(tx, members)) }
	s.Delays = 6
	s.Listed["Vote/has the history"] = "liveness: a certificate could name parents that nobody has"
	return s
}

// invariant requires that no two headers of one author and round are accepted, by whichever members.
func invariant(tx *rule.Tx, members []*state) error {
	accepted := map[position]dag.Ref{}
	for _, s := range members {
		for _, round := range s.dag.Graph(tx) {
			for _, v := range round {
				if !v.Accepted {
					continue
				}
				if rival, ok := accepted[positionOf(v)]; ok && rival != v.Ref {
					return fmt.Errorf("both %v and %v are accepted", rival, v)
				}
				accepted[positionOf(v)] = v.Ref
			}
		}
	}
	return nil
}
