package adversary

import (
	"context"
	"slices"
)

// deceiver makes all members seem to agree with the twin of a faulty member.
type deceiver struct {
	*network
	twin    *node
	lead    uint64 // how many rounds the twin may be ahead of the correct members
	votes   bool   // they also agree with its votes for bodies, so that it builds on uncertified ones
	waiting []*message
}

func newDeceiver(ctx context.Context, w *network, lead uint64) *deceiver {
	return &deceiver{network: w, twin: w.join(ctx, pick(w.rand, w.faulty.List()...), twin), lead: lead}
}

// note takes a message of the twin.
func (d *deceiver) note(m *message) {
	if !m.proposes() && (d.votes || d.bodies[m.about] == nil) {
		d.waiting = append(d.waiting, m)
	}
}

// answer echoes the twin's messages, as far as that keeps it within its lead.
func (d *deceiver) answer() {
	var round uint64
	for _, n := range d.nodes {
		round = max(round, n.view.round)
	}
	d.waiting = slices.DeleteFunc(d.waiting, func(m *message) bool {
		if m.Round >= round+d.lead {
			return false
		}
		for _, f := range d.attributed(m.Fact, m.Author) {
			d.send(d.twin, d.twin, &message{Fact: f, raw: d.format.EncodeFact(f)}, 0)
		}
		return true
	})
}
