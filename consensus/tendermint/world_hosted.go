package tendermint

import (
	"errors"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

var errUnproven = errors.New("service: a height is decided or left without a commit certificate")

// hosted turns w into a model of the table exactly as a replica runs it. Rules take their domains
// from the pool, timers are tracked, and moves play the host.
func (b modelBounds) hosted(w rule.World[*machine], c settings) rule.World[*machine] {
	d := b.domains()
	c.first, c.window = initial{}, 2
	w.Table, w.UntrackedTimers, w.MessagesMax = table(c, received()), false, 4096
	if !b.Silent {
		w.FaultyFacts = []rule.FaultyFacts{rule.MaySay("said", b.faultyFacts(d)...)}
	}
	w.Moves = b.hostMoves(d)
	w.Lemmas = lemmas{b}.check
	w.Invariant = func(tx *rule.Tx, ms []*machine) error { return b.hostedPromises(tx, ms, d) }
	w.Goal = func(tx *rule.Tx, ms []*machine) bool {
		return allDecided(tx, ms) && !slices.ContainsFunc(ms, func(m *machine) bool { return int(m.height.Get(tx)) < b.Heights })
	}
	return w
}

// faultyFacts returns every message of the faulty validator that a replica would admit.
func (b modelBounds) faultyFacts(d *domains) (facts []rule.Fact[slot, said]) {
	add := func(at slot, values ...said) {
		for _, v := range values {
			facts = append(facts, rule.Fact[slot, said]{Author: faultyPeer, Slot: at, Value: v})
		}
	}
	votes := []said{vote(Value{})}
	for _, s := range d.fresh {
		votes = append(votes, vote(s.Value))
	}
	for h := Height(1); int(h) <= b.Heights; h++ {
		for r := range Round(b.Rounds) {
			add(slot{h, r, Prevote}, votes...)
			add(slot{h, r, Precommit}, votes...)
			if b.leader(h, r) == faultyPeer {
				add(slot{h, r, Proposal}, slices.Concat(d.fresh, d.old[r])...)
			}
		}
	}
	return facts
}

// hostMove sends a validator one of the messages that its host could send it now.
func hostMove[M any](name string, messages func(*rule.Tx, *machine) []M) rule.Rule[[]*machine] {
	type delivery struct {
		To      rule.Peer
		Message M
	}
	return rule.For(name, func(tx *rule.Tx, ms []*machine) (all []delivery) {
		for _, m := range ms {
			for _, msg := range messages(tx, m) {
				all = append(all, delivery{m.self, msg})
			}
		}
		return all
	}, func(*rule.Tx, []*machine, delivery) bool { return true },
		func(tx *rule.Tx, _ []*machine, d delivery) { tx.Inject(rule.Host, d.To, d.Message) })
}

func (b modelBounds) hostMoves(d *domains) []rule.Rule[[]*machine] {
	return []rule.Rule[[]*machine]{
		hostMove("work", func(tx *rule.Tx, m *machine) (out []host.Work) {
			if m.step.Get(tx) == waiting && !m.work.Get(tx) {
				out = append(out, host.Work{View: host.View{Height: uint64(m.height.Get(tx))}})
			}
			return out
		}),
		hostMove("value", func(tx *rule.Tx, m *machine) (out []host.Built) {
			if m.step.Get(tx) == propose && m.leads(tx, m.round.Get(tx)) && m.ready.Get(tx) == (Value{}) && !m.spoke(tx, Proposal) {
				for _, s := range d.ready {
					out = append(out, host.Built{Height: uint64(m.height.Get(tx)), Body: chain.Hash(s.Value)})
				}
			}
			return out
		}),
		hostMove("certificate", func(tx *rule.Tx, m *machine) []host.Learned {
			if b.Heights == 1 || m.told.Get(tx) { // in a single height it would only cut the rounds short
				return nil
			}
			return b.certificates(tx, m, m.height.Get(tx), d)
		}),
		hostMove("apply", func(tx *rule.Tx, m *machine) (out []host.Applied) {
			switch h := m.height.Get(tx); {
			case int(h) >= b.Heights:
			case m.told.Get(tx):
				out = append(out, host.Applied{Height: uint64(h)})
			case !m.awake.Get(tx) && len(b.certificates(tx, m, h, d)) > 0:
				out = append(out, host.Applied{Height: uint64(h), Restored: true})
			}
			return out
		}),
	}
}

// certificates returns a decision for each round and value of height h that has a quorum of precommits.
func (b modelBounds) certificates(tx *rule.Tx, m *machine, h Height, d *domains) (out []host.Learned) {
	for r := range Round(b.Rounds) {
		for _, s := range d.fresh {
			if m.said.Weight(tx, slot{h, r, Precommit}, vote(s.Value)) >= paperQuorum(m) {
				out = append(out, host.Learned{Decide: host.Decide{Height: uint64(h), Bodies: []chain.Hash{chain.Hash(s.Value)}}})
			}
		}
	}
	return out
}

// hostedPromises checks each height. A validator forgets its decision when it moves on, so agreement
// is stated on certificates, by which any validator that is behind would decide.
func (b modelBounds) hostedPromises(tx *rule.Tx, ms []*machine, d *domains) error {
	for h := Height(1); int(h) <= b.Heights; h++ {
		var certified Value
		for _, c := range b.certificates(tx, ms[0], h, d) {
			if int(Value(c.Bodies[0])[0]) > b.Values {
				return errValidity
			}
			if certified != (Value{}) && Value(c.Bodies[0]) != certified {
				return ErrAgreement
			}
			certified = Value(c.Bodies[0])
		}
		for _, m := range ms {
			at, decided := m.height.Get(tx), m.decided.Get(tx)
			if at > h && certified == (Value{}) || at == h && decided != (Value{}) && decided != certified {
				return errUnproven
			}
		}
	}
	for i := range ms {
		if err := b.promises(tx, ms[i:i+1]); err != nil {
			return err
		}
	}
	return nil
}
