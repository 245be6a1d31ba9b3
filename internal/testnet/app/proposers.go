package app

import (
	"context"
	"slices"
	"sync"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
)

const (
	proposalsMax = 256  // that may still be decided
	proposersMax = 4096 // heights whose proposer is remembered
)

// proposers remembers who first proposed the newest blocks, which unsigned headers do not say.
type proposers struct {
	mu      sync.Mutex
	seen    []proposal // oldest first
	decided [proposersMax]proposal
}

type proposal struct {
	body   chain.Hash
	member consensus.ID
	height uint64 // once it is decided
}

// observe is a tracer for the host's events.
func (p *proposers) observe(_ context.Context, e host.Event) {
	if e.Body == (chain.Hash{}) {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	switch i := slices.IndexFunc(p.seen, func(seen proposal) bool { return seen.body == e.Body }); {
	case e.Kind == host.EventFact && i < 0:
		p.seen = append(p.seen[max(0, len(p.seen)+1-proposalsMax):], proposal{body: e.Body, member: e.Member})
	case e.Kind == host.EventDecided && i >= 0:
		p.decided[e.Height%proposersMax] = proposal{member: p.seen[i].member, height: e.Height}
	}
}

func (p *proposers) at(height uint64) (consensus.ID, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	decided := p.decided[height%proposersMax]
	return decided.member, decided.height == height
}

// proposer returns the name of the validator that has made a block, or "". author is that of its header.
func (n *Node) proposer(height uint64, author string) string {
	if n.proposers != nil {
		if id, known := n.proposers.at(height); known {
			return n.cfg.validatorName(id)
		}
	}
	return author
}
