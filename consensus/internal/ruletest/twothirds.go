package ruletest

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/canon"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/wire"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/consensus/rule/tabletest"
)

// Observer is the number of a replica that is none of the five members of a [Split].
const Observer rule.Peer = 5

// Split divides five members into those that vote for something and the others. Member 0 is always
// among the others.
type Split struct {
	Weights        []consensus.Weight
	Voters, Others []rule.Peer
}

// Probes are a protocol's thresholds, by name. Each reports whether the voters have reached it.
type Probes map[string]func(Split) bool

// NeedTwoThirds returns nil if each threshold is over two thirds of the weight. Of four equal members
// that is the same as a majority, as 2f+1 and as a count of members, so most tests cannot tell.
func (p Probes) NeedTwoThirds() error {
	var errs []error
	for _, c := range []struct {
		split  Split
		enough bool
	}{
		{Split{[]consensus.Weight{1, 1, 1, 1, 1}, []rule.Peer{2, 3, 4}, []rule.Peer{0, 1}}, false}, // a majority, and 2f+1
		{Split{[]consensus.Weight{1, 1, 1, 1, 1}, []rule.Peer{1, 2, 3, 4}, []rule.Peer{0}}, true},
		{Split{[]consensus.Weight{3, 3, 1, 1, 1}, []rule.Peer{1, 2, 3, 4}, []rule.Peer{0}}, false}, // exactly two thirds
		{Split{[]consensus.Weight{1, 1, 1, 3, 3}, []rule.Peer{2, 3, 4}, []rule.Peer{0, 1}}, true},  // only three members
	} {
		for _, name := range slices.Sorted(maps.Keys(p)) {
			if reached := p[name](c.split); reached != c.enough {
				errs = append(errs, fmt.Errorf("threshold %q: reached is %t for the members %v with the weights %v",
					name, reached, c.split.Voters, c.split.Weights))
			}
		}
	}
	return errors.Join(errs...)
}

// All returns the voters and the others.
func (s Split) All() []rule.Peer { return slices.Concat(s.Others, s.Voters) }

// Epoch returns the first epoch, as a member or the [Observer] sees it.
func (s Split) Epoch(self rule.Peer) host.Epoch {
	e := Epoch(int(self), s.Weights...)
	e.Window, e.Rotation = 16, e.Members.Rotation()
	e.Pace = consensus.Pacemaker{First: time.Hour} // no timer expires by itself
	return e
}

// Meets reports whether the voters have the weight of the protocol's Traits.Quorum.
func (s Split) Meets(p host.Protocol) bool {
	var weight consensus.Weight
	for _, voter := range s.Voters {
		weight += s.Weights[voter]
	}
	_, traits := p.Describe()
	return weight >= traits.Quorum(s.Epoch(Observer).Members.Total())
}

// Votes returns the messages by which a pool receives the same fact of several authors.
func Votes[S, V comparable](pool string, authors []rule.Peer, slot S, v V) (facts []any) {
	for _, author := range authors {
		facts = append(facts, tabletest.Fact(pool, author, slot, v))
	}
	return facts
}

// Reaches starts the rules, sets their state with before unless that is nil, and gives them the facts.
// It then returns the result of goal. It panics if the rules fail.
func Reaches[P any](f host.Family[P], e host.Epoch, before func(*rule.Tx, P), goal func(*rule.Tx, P) bool, facts ...[]any) (reached bool) {
	err := tabletest.Run(f.Table(e), e.Self, func(m *tabletest.Member[P]) {
		m.Receive(rule.Host, host.Applied{Restored: true})
		if before != nil {
			m.Do(before)
		}
		m.Receive(1, slices.Concat(facts...)...)
		m.Do(func(tx *rule.Tx, state P) { reached = goal(tx, state) })
	})
	if err != nil {
		panic(err)
	}
	return reached
}

// Holds is like Reaches, but runs no rule. It tests a condition whose facts the rules would use up.
func Holds[P any](f host.Family[P], e host.Epoch, condition func(*rule.Tx, P) bool, facts ...[]any) bool {
	table := f.Table(e)
	table.Rules = nil
	f.Table = func(host.Epoch) rule.Table[P] { return table }
	return Reaches(f, e, nil, condition, facts...)
}

// FirstBody returns the hash of the body that [Certifies] decides at height 1.
func FirstBody() chain.Hash { return chain.HashOf(Body(1, chain.Hash{}, "")) }

// Certifies reports whether a third party accepts a decision of [FirstBody] with this proof, and with
// one fact of each voter. pool is an index into Family.Facts.
func Certifies[S, V comparable](p host.Protocol, s Split, proof []byte, pool int, slot S, v V) bool {
	pools := make([]wire.Pool, pool+1)
	pools[pool] = wire.Pool{Slot: wire.CodecOf[S](canon.For[S]()), Value: wire.CodecOf[V](canon.For[V]())}
	d := wire.Decision{Height: 1, Proof: proof, Bodies: [][]byte{Body(1, chain.Hash{}, "")}}
	for _, voter := range s.Voters {
		d.Facts = append(d.Facts, wire.Fact{Pool: pool, Author: int(voter), Slot: slot, Value: v, Signature: []byte(soloSignature)})
	}
	return s.Accepts(p, wire.NewStandard(chain.Hash{}, "", pools).EncodeDecision(d))
}

// Accepts reports whether a third party accepts an encoded decision. Every signature counts as valid.
func (s Split) Accepts(p host.Protocol, decision []byte) bool {
	verifier, err := host.NewVerifier(p, chain.Hash{}, func([]consensus.Claim) []int { return nil })
	if err != nil {
		panic(err)
	}
	_, err = verifier.WithKeys(assure.Keys(0)).Decision(host.Validators{First: 1, Members: s.Epoch(Observer).Members}, decision)
	return err == nil
}
