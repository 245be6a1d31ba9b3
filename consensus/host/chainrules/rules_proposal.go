package chainrules

import (
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// Build returns the rule "build", by which the leader asks for a body on the newest notarized block
// that it can reach by skipping only nullified views.
func Build() rule.Rule[*State] {
	return rule.For("build", Notarized,
		func(tx *rule.Tx, s *State, parent Block) bool {
			view := s.View.Get(tx)
			return tx.Given("leader with work", s.Leader(view) == s.Epoch.Self && s.Timer.Armed(tx)) &&
				tx.Given("once", s.Draft.Get(tx).View < view && MaySign(tx, s.Epoch, s.Proposals, view)) &&
				tx.Given("skips only nullified views", s.NullifiedBetween(tx, parent.View, view))
		},
		func(tx *rule.Tx, s *State, parent Block) { s.Build(tx, parent) })
}

// Build makes a child of parent in the current view the Draft, and asks the host for its body.
func (s *State) Build(tx *rule.Tx, parent Block) {
	b := parent.Child(s.View.Get(tx), chain.Hash{})
	s.Draft.Set(tx, b)
	tx.Send(rule.Host, host.Build{Token: b.View, Height: b.Height, Parent: parent.Body})
}

// Propose returns the rule "propose", which broadcasts the Draft once its body is built.
func Propose() rule.Rule[*State] {
	return rule.On("propose",
		func(tx *rule.Tx, s *State, m host.Built) bool {
			return tx.Given("awaited", m.Token == s.Draft.Get(tx).View)
		},
		func(tx *rule.Tx, s *State, m host.Built) {
			b := s.Draft.Get(tx)
			b.Body = m.Body
			s.Proposals.Say(tx, b.View, b)
		})
}

// Validate returns the rule "validate". It passes the application the view's first proposal that
// has notarized ancestors and skips only nullified views.
func Validate() rule.Rule[*State] {
	return rule.For("validate", leaderProposals,
		func(tx *rule.Tx, s *State, b Block) bool {
			return tx.Given("once", s.Candidate.Get(tx).View < b.View) &&
				tx.Given("notarized ancestors", s.Path(tx, b) != nil) &&
				tx.Given("skips only nullified views", s.NullifiedBetween(tx, b.ParentView, b.View))
		},
		func(tx *rule.Tx, s *State, b Block) { s.Validate(tx, b) })
}

// Validate makes b, which must have a Path, the Candidate. The host answers with a host.Validated
// whose Token is b's view. A rule of the protocol takes that, and votes if [State.Accepted] holds.
func (s *State) Validate(tx *rule.Tx, b Block) {
	parent, _ := s.Parent(tx, b)
	s.Candidate.Set(tx, b)
	tx.Send(rule.Host, host.Validate{Token: b.View, Height: b.Height, Body: b.Body, Parent: parent.Body})
}

// Accepted reports whether m says that the Candidate is valid. A verdict can arrive views late.
func (s *State) Accepted(tx *rule.Tx, m host.Validated) bool {
	b := s.Candidate.Get(tx)
	return m.Valid && m.Token == b.View && m.Body == b.Body
}
