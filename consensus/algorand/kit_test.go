package algorand

import (
	"bytes"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/ruletest"
)

// small has committees that are quick to draw, and smaller than a network of 200.
func small() Params {
	c := Committee{Size: 80, Threshold: 54}
	return Params{Proposers: 8, NextSteps: 24, Soft: c, Cert: c, Next: c, Late: c, Redo: c, Down: c, Insecure: true}
}

// player is member 0, with a tenth of the weight. The test speaks for the three others.
type player struct {
	*ruletest.Solo
	*protocol
	unit   consensus.Weight // 1: all of the weight votes
	seeds  seeds            // of the round that the test speaks in
	parent chain.Hash
}

func newPlayer(unit consensus.Weight) *player {
	params := small()
	params.Proposers = 40
	p := &player{protocol: newProtocol(params), unit: unit}
	p.seeds = firstSeeds(p.epoch(0))
	return p
}

func (p *player) epoch(member int) host.Epoch {
	return ruletest.Epoch(member, p.unit, 3*p.unit, 3*p.unit, 3*p.unit)
}

func (p *player) run(t *testing.T, f host.Family[*state], script func()) {
	require.NoError(t, ruletest.RunSolo(f, ruletest.Config(p.epoch(0)), func(s *ruletest.Solo) { p.Solo = s; script() }))
}

// eachMode runs a script without and with sampled committees.
func eachMode(t *testing.T, script func(*player)) {
	for _, unit := range []consensus.Weight{1, 1000} {
		p := newPlayer(unit)
		p.run(t, p.family(), func() { script(p) })
	}
}

func (p *player) at(period uint64, s step) slot { return slot{p.seeds.Round, period, s} }

// block returns the best proposal of the others for a new block, and its body.
func (p *player) block(period uint64, payload string) (proposal, []byte) {
	body, all := ruletest.Body(p.seeds.Round, p.parent, payload), []proposal(nil)
	for member := 1; member <= 3; member++ {
		all = append(all, p.proposeNew(p.epoch(member), p.seeds.tickets(), p.at(period, propose), chain.HashOf(body)))
	}
	return slices.MinFunc(all, func(a, b proposal) int { return bytes.Compare(a.Priority[:], b.Priority[:]) }), body
}

func (p *player) proposalOf(period uint64, x proposal) []byte {
	return ruletest.Fact(0, int(x.Credential.Voter), p.at(period, propose), x)
}

func (p *player) ballot(member int, at slot, v value) vote {
	if p.unit == 1 {
		return vote{Value: v}
	}
	c, _ := p.draw(p.epoch(member), p.seeds.tickets(), at)
	return vote{v, c}
}

func (p *player) voteOf(member int, period uint64, s step, v value) []byte {
	return ruletest.Fact(1, member, p.at(period, s), p.ballot(member, p.at(period, s), v))
}

func (p *player) bundleOf(period uint64, s step, v value) [][]byte {
	return [][]byte{p.voteOf(1, period, s, v), p.voteOf(2, period, s, v), p.voteOf(3, period, s, v)}
}

func (p *player) hear(facts ...[]byte) { p.Receive("peer", facts...) }

func (p *player) voted(period uint64, s step, v value) bool {
	return p.Relays(p.voteOf(0, period, s, v))
}

func (p *player) learn(v value, body []byte, votes ...[]byte) {
	ruletest.Learn[slot, vote](p.Solo, p.seeds.Round, body, p.proofs.Append(nil, proof{0, v, p.seeds}), votes...)
}
