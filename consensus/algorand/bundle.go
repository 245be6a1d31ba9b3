package algorand

import (
	"errors"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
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
	for i, v := range votes {
		seats += v.Credential.Seats
		if b := (bundle{at, v.Value}); (i == 0 || votes[i-1].Value != v.Value) && !slices.Contains(all, b) && s.hasWeight(tx, b) {
			all = append(all, b)
		}
	}
	if seats < needed {
		return all
	}
	votes = seated(votes)
	t := tallyOf(votes)
	for _, v := range votes {
		if b := (bundle{at, v.Value}); t.of(v.Value) >= needed && !slices.Contains(all, b) {
			all = append(all, b)
		}
	}
	return all
}

// hasWeight reports whether b is a bundle by weight. Votes of version 0 count, since their slots are used.
func (s *state) hasWeight(tx *rule.Tx, b bundle) bool {
	return !s.drawn && s.votes.WeightWhere(tx, b.At, func(v vote) bool { return v.Value == b.Value }) >= uint64(consensus.TwoThirds(s.epoch.Members.Total()))
}

func seated(votes []vote) []vote {
	return slices.DeleteFunc(votes, func(v vote) bool { return v.Credential.Seats == 0 })
}

// cite returns the votes of a bundle.
func (s *state) cite(tx *rule.Tx, b bundle) (cites []host.Citation) {
	if !s.sampled {
		return []host.Citation{s.vote.Cite(b.At, vote{Value: b.Value})}
	}
	votes, t := s.votes.Values(tx, b.At), tally{}
	if !s.hasWeight(tx, b) {
		votes = seated(votes)
		t = tallyOf(votes)
	}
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

// decided is a proof of either version. Without a lottery it is encoded as a plain proof.
type decided struct {
	proof
	Lottery *lottery
}

func (d decided) basis() chain.Hash {
	if d.Lottery == nil {
		return d.Seeds.id()
	}
	return d.Lottery.basis(d.Seeds)
}

func (p *protocol) encodeProof(d decided) []byte {
	if d.Lottery == nil {
		return p.proofs.Append(nil, d.proof)
	}
	return p.proofs.Append(nil, d)
}

func (p *protocol) decodeProof(raw []byte) (decided, error) {
	decoded, err := p.proofs.Decode(raw)
	if err != nil {
		return decided{}, fmt.Errorf("algorand: proof: %w", err)
	}
	if plain, ok := decoded.(proof); ok {
		return decided{proof: plain}, nil
	}
	d := decoded.(decided)
	if d.Lottery == nil { // replicas of version 0 could not read it
		return d, errors.New("algorand: a proof of version 1 has no lottery")
	}
	return d, nil
}

// verifyDecision takes the seeds from the proof. Correct members vote only for values that are based
// on the true ones, and the others cannot find seeds that give them a bundle: see Params.Insecure.
func (p *protocol) verifyDecision(e host.Epoch, d host.Decide, c host.Certificate) error {
	x, err := p.decodeProof(d.Proof)
	if err != nil {
		return err
	}
	if x.Value.Body != d.Bodies[0] || x.Seeds.Round != d.Height || x.Value.Basis != x.basis() || x.Seeds.Epoch != e.Digest() {
		return fmt.Errorf("%w: it is for another block, round, seed or set of members", consensus.ErrCertificate)
	}
	at, seats := slot{d.Height, x.Period, cert}, uint64(0)
	if !p.params.samples(e.Members.Total()) {
		seats = uint64(p.vote.Weight(c, at, vote{Value: x.Value}))
	} else if facts := p.vote.Cited(c); p.params.weighs(e.Members) && p.provesWeight(e, x.Seeds, bundle{at, x.Value}, facts) {
		return nil
	} else if seats, err = p.provenSeats(e, x.proof, at, facts); err != nil {
		return fmt.Errorf("%w: %w", consensus.ErrCertificate, err)
	}
	if needed := p.params.threshold(e.Members.Total(), cert); seats < needed {
		return fmt.Errorf("%w: %d seats certify round %d, the threshold is %d", consensus.ErrCertificate, seats, d.Height, needed)
	}
	return nil
}

// provesWeight reports whether the facts are nothing but votes for b, by over two thirds of the weight.
// An equivocator may have two with credentials, and one without.
func (p *protocol) provesWeight(e host.Epoch, q seeds, b bundle, facts []rule.Fact[slot, vote]) bool {
	voters, votesBy := consensus.NewTally[bool](e.Members), map[rule.Peer]int{}
	for _, f := range facts {
		if votesBy[f.Author]++; f.Slot != b.At || f.Value.Value != b.Value || votesBy[f.Author] > 3 {
			return false
		}
		voters.Add(int(f.Author), true)
	}
	return voters.HasAny(consensus.TwoThirds) && !slices.ContainsFunc(facts, func(f rule.Fact[slot, vote]) bool {
		return f.Value.Credential != credential{} && p.checkVoteWith(e, q, f) != nil
	})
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
