package algorand

import (
	"fmt"
	"slices"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// tally has the seats of the distinct votes of one slot (abft-messages-bundles). An equivocator
// counts once for every value. Replicas thus agree on bundles, whichever two of its votes they hold.
type tally struct {
	seats        map[value]uint64
	votesBy      map[rule.Peer]int
	equivocating uint64
}

func tallyOf(votes []vote) tally {
	t := tally{seats: map[value]uint64{}, votesBy: make(map[rule.Peer]int, len(votes))}
	for _, v := range votes {
		if t.votesBy[v.Credential.Voter]++; t.votesBy[v.Credential.Voter] == 2 {
			t.equivocating += v.Credential.Seats
		}
	}
	for _, v := range votes {
		if t.votesBy[v.Credential.Voter] == 1 {
			t.seats[v.Value] += v.Credential.Seats
		}
	}
	return t
}

func (t tally) of(v value) uint64 { return t.seats[v] + t.equivocating }

// bundle is a value with a threshold of votes in a slot.
type bundle struct {
	At    slot
	Value value
}

// bundles returns those that the replica has observed in some steps of a period of its round.
func (s *state) bundles(tx *rule.Tx, period uint64, steps ...step) (all []bundle) {
	for _, one := range steps {
		all = s.appendBundles(all, tx, slot{s.round.Get(tx), period, one})
	}
	return all
}

func (s *state) appendBundles(all []bundle, tx *rule.Tx, at slot) []bundle {
	needed := s.params.threshold(s.epoch.Members.Total(), at.Step)
	if !s.sampled {
		for _, v := range s.votes.Quorums(tx, at, needed) {
			all = append(all, bundle{at, v.Value})
		}
		return all
	}
	votes, seats := s.votes.Values(tx, at), uint64(0)
	for _, v := range votes {
		seats += v.Credential.Seats
	}
	if seats < needed {
		return all
	}
	t := tallyOf(votes)
	for _, v := range votes {
		if b := (bundle{at, v.Value}); t.of(v.Value) >= needed && !slices.Contains(all, b) {
			all = append(all, b)
		}
	}
	return all
}

// cite returns the votes of a bundle.
func (s *state) cite(tx *rule.Tx, b bundle) (cites []host.Citation) {
	if !s.sampled {
		return []host.Citation{s.vote.Cite(b.At, vote{Value: b.Value})}
	}
	votes := s.votes.Values(tx, b.At)
	t := tallyOf(votes)
	for _, v := range votes {
		if v.Value == b.Value || t.votesBy[v.Credential.Voter] > 1 {
			cites = append(cites, s.vote.Cite(b.At, v))
		}
	}
	return cites
}

// proof is a decision's proof, besides its cert votes.
type proof struct {
	Period uint64
	Value  value
	Seeds  seeds
}

func (p *protocol) decodeProof(raw []byte) (proof, error) {
	decoded, err := p.proofs.Decode(raw)
	if err != nil {
		return proof{}, fmt.Errorf("algorand: proof: %w", err)
	}
	return decoded.(proof), nil
}

// verifyDecision takes the seeds from the proof. Correct members vote only for values that are based
// on the true ones, and the others cannot find seeds that give them a bundle: see Params.Insecure.
func (p *protocol) verifyDecision(e host.Epoch, d host.Decide, c host.Certificate) error {
	x, err := p.decodeProof(d.Proof)
	if err != nil {
		return err
	}
	if x.Value.Body != d.Bodies[0] || x.Seeds.Round != d.Height || x.Value.Basis != x.Seeds.id() || x.Seeds.Epoch != e.Digest() {
		return fmt.Errorf("%w: it is for another block, round, seed or set of members", consensus.ErrCertificate)
	}
	at, seats := slot{d.Height, x.Period, cert}, uint64(0)
	if !p.params.samples(e.Members.Total()) {
		seats = uint64(p.vote.Weight(c, at, vote{Value: x.Value}))
	} else if seats, err = p.provenSeats(e, x, at, p.vote.Cited(c)); err != nil {
		return fmt.Errorf("%w: %w", consensus.ErrCertificate, err)
	}
	if needed := p.params.threshold(e.Members.Total(), cert); seats < needed {
		return fmt.Errorf("%w: %d seats certify round %d, the threshold is %d", consensus.ErrCertificate, seats, d.Height, needed)
	}
	return nil
}

// provenSeats verifies the credentials of a sampled bundle, and refuses votes that add nothing to it.
func (p *protocol) provenSeats(e host.Epoch, x proof, at slot, facts []rule.Fact[slot, vote]) (uint64, error) {
	var votes []vote
	for _, f := range facts {
		votes = append(votes, f.Value)
	}
	t := tallyOf(votes)
	for _, f := range facts {
		if n := t.votesBy[f.Author]; f.Slot != at || n > 2 || n == 1 && f.Value.Value != x.Value {
			return 0, fmt.Errorf("algorand: a vote of member %d in %v is no part of the bundle of %v", f.Author, f.Slot, at)
		}
		if err := p.checkVoteWith(e, x.Seeds, f); err != nil {
			return 0, err
		}
	}
	return t.of(x.Value), nil
}
