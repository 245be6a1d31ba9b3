package algorand

import (
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// step is numbered as in abft-messages-data-types.
type step uint8

const (
	propose step = 0
	soft    step = 1
	cert    step = 2
	next    step = 3 // and the following
	late    step = 253
	redo    step = 254
	down    step = 255
)

// String is the step's name in the specification.
func (s step) String() string {
	switch {
	case s < next:
		return [...]string{"propose", "soft", "cert"}[s]
	case s >= late:
		return [...]string{"late", "redo", "down"}[s-late]
	}
	return fmt.Sprint("next ", uint8(s-next))
}

// slot is the context tuple (r, p, s). A round is a height of the host, and a period is its round.
type slot struct {
	Round, Period uint64
	Step          step
}

func (at slot) view() host.View { return host.View{Height: at.Round, Round: at.Period} }

func (at slot) in(period uint64, s step) slot { return slot{at.Round, period, s} }

// String is the context tuple.
func (at slot) String() string { return fmt.Sprintf("(%d, %d, %v)", at.Round, at.Period, at.Step) }

// value is a proposal-value. The zero value is bottom.
type value struct {
	Proposer   rule.Peer // the original one
	Period     uint64    // the original one
	Body, Seed chain.Hash
	Basis      chain.Hash // commits to the round's seeds, and in version 1 to its lottery
}

func (v value) isBottom() bool { return v == value{} }

// String is the value as traces and counterexamples show it.
func (v value) String() string {
	if v.isBottom() {
		return "bottom"
	}
	return fmt.Sprintf("%x", v.Body[:])
}

type vote struct {
	Value      value
	Credential credential
}

// String leaves the credential out.
func (v vote) String() string { return v.Value.String() }

// proposal is a vote of the propose step.
type proposal struct {
	vote
	Priority  chain.Hash
	SeedProof string // only in period 0
}

// admit applies the relay rule for periods (abft-relay-rules-votes). The host has applied the one for rounds.
func admit(e host.Epoch, at slot) error {
	if at.Round != e.Applied+1 {
		return fmt.Errorf("algorand: a message of round %d in round %d", at.Round, e.Applied+1)
	}
	if at.Period > 1 && (e.Entered.Height != at.Round || at.Period > e.Entered.Round+1) {
		return host.ErrNotYet
	}
	return nil
}

func (p *protocol) currentSeeds(e host.Epoch) seeds {
	if e.LastProof == "" {
		return firstSeeds(e)
	}
	last, _ := p.decodeProof([]byte(e.LastProof)) // verified
	return last.Seeds.after(last.Value)
}

// checkVote is the validity of abft-messages-votes.
func (p *protocol) checkVote(e host.Epoch, f rule.Fact[slot, vote]) error {
	if err := admit(e, f.Slot); err != nil {
		return err
	}
	var q seeds
	if p.params.drawsVoters(e.Members, e.Version) {
		q = p.currentSeeds(e)
	}
	return p.checkVoteWith(e, q, f)
}

func (p *protocol) checkVoteWith(e host.Epoch, q seeds, f rule.Fact[slot, vote]) (err error) {
	switch s, v := f.Slot.Step, f.Value.Value; {
	case s != soft && s != cert && !slices.Contains(p.recoverySteps, s):
		err = fmt.Errorf("algorand: a vote in step %q; there are soft, cert, %d next steps, late, redo and down", s, p.params.NextSteps)
	case (s < next || s >= late) && v.isBottom() != (s == down):
		err = fmt.Errorf("algorand: a %v vote for %v", s, v)
	case p.params.drawsVoters(e.Members, e.Version):
		_, err = p.checkCredential(e, q.tickets(), f.Slot, f.Author, f.Value.Credential)
	case f.Value.Credential != credential{}:
		err = fmt.Errorf("algorand: a vote has a credential, but a total weight of %d is not sampled", e.Members.Total())
	}
	return err
}

// checkProposal leaves the seed of a reproposal unchecked: it gets votes only if it has a bundle.
func (p *protocol) checkProposal(e host.Epoch, f rule.Fact[slot, proposal]) error {
	at, x, v := f.Slot, f.Value, f.Value.Value
	if err := admit(e, at); err != nil {
		return err
	}
	q := p.currentSeeds(e).tickets()
	if e.Version > 0 && v.Basis != q.basis {
		q = p.currentLottery(e).tickets(e, q.seeds, at.Period)
	}
	switch {
	case at.Step != propose || v.Period > at.Period || v.Period == at.Period && v.Proposer != f.Author:
		return fmt.Errorf("algorand: member %d proposes in %v a value of member %d and period %d", f.Author, at, v.Proposer, v.Period)
	case v.Basis != q.basis:
		return fmt.Errorf("algorand: a proposal is based on seeds %v instead of %v", v.Basis, q.basis)
	case at.Period > 0 && x.SeedProof != "":
		return fmt.Errorf("algorand: a proposal of period %d has a seed proof", at.Period)
	}
	output, err := p.checkCredential(e, q, at, f.Author, x.Credential)
	if err != nil {
		return err
	}
	if want := priority(output, x.Credential.Seats); x.Priority != want {
		return fmt.Errorf("algorand: a proposal has priority %v instead of %v", x.Priority, want)
	}
	proposer, proved := e.Members.At(int(f.Author)).ID, true
	if at.Period == 0 {
		output, proved = e.Keys.Verify(proposer, q.seedInput(), []byte(x.SeedProof))
	}
	if !proved || v.Period == at.Period && v.Seed != q.derive(at.Period, proposer, output) {
		return fmt.Errorf("algorand: a proposal has the seed %v without a valid proof", v.Seed)
	}
	return nil
}
