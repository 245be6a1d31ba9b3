package chainrules

import (
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// Config declares a protocol's messages. Proposals are in the pool "propose". Every slot is a view.
type Config struct {
	Name string // as in host.Family

	Notarize Quorum // of votes for a block, which can then be extended
	Finalize Quorum // of votes that decide a block; it may count the pool of Notarize
	Nullify  Quorum // of votes to give up a view, which can then be skipped

	// Leader returns the member that proposes in a view. It must be pure. The default is round-robin.
	Leader func(e host.Epoch, view uint64) rule.Peer
}

// Quorum says what makes a certificate. Both fields are required.
type Quorum struct {
	Pool   string // the name of the votes, which is signed and stored
	Weight func(total consensus.Weight) consensus.Weight
}

const proposalPool = "propose"

// Protocol returns the protocol with these rules. Its traits are Byzantine, Rotates and Speculates,
// and Traits.Quorum is the largest of the three weights. The caller may change them. Its Recover hook
// lets all members restart from one checkpoint.
func (c Config) Protocol(rules ...rule.Rule[*State]) host.Family[*State] {
	return Extend(c, func(_ *rule.Space, s *State) *State { return s }, rules...)
}

// Extend is [Config.Protocol] for a larger state, whose further cells declare adds. Convert this
// package's rules with rule.Embed. For a further pool, call [NewPool] in declare, and append its kind
// to the result's Facts. Embed the *State, or else the result has no Recover hook.
func Extend[P any](c Config, declare func(*rule.Space, *State) P, rules ...rule.Rule[P]) host.Family[P] {
	p := newProtocol(c)
	rules = slices.Clone(rules)
	return host.Family[P]{
		Name:   c.Name,
		Traits: host.Traits{Byzantine: true, Rotates: true, Speculates: true, Quorum: c.largestQuorum},
		Facts:  slices.Compact([]host.Kind{p.propose, p.notarize, p.finalize, p.nullify}),
		Table: func(e host.Epoch) rule.Table[P] {
			return rule.Table[P]{Name: c.Name, Rules: slices.Clone(rules), New: func(space *rule.Space) P { return declare(space, p.newState(space, e)) }}
		},
		VerifyDecision: p.verifyDecision,
		Recover:        recoverHook[P](),
	}
}

func (c Config) largestQuorum(total consensus.Weight) consensus.Weight {
	return max(c.Notarize.Weight(total), c.Finalize.Weight(total), c.Nullify.Weight(total))
}

func (c Config) leader(e host.Epoch, view uint64) rule.Peer {
	if c.Leader != nil {
		return c.Leader(e, view)
	}
	return rule.Peer(e.Members.RoundRobin(view))
}

func (q Quorum) require(field string) {
	if q.Pool == "" || q.Weight == nil {
		panic("chainrules: Config." + field + " needs a Pool and a Weight")
	}
}

// among returns the weight for an epoch's members. It refuses one that needs no vote, or cannot be reached.
func (q Quorum) among(e host.Epoch, field string) (consensus.Weight, error) {
	total := e.Members.Total()
	weight := q.Weight(total)
	if weight < 1 || weight > total {
		return 0, fmt.Errorf("chainrules: Config.%s.Weight is %d, it must be from 1 to the total weight, %d", field, weight, total)
	}
	return weight, nil
}

func (q Quorum) in(e host.Epoch, field string) uint64 {
	weight, err := q.among(e, field)
	if err != nil {
		panic(err)
	}
	return uint64(weight)
}

// Position is the host.Admission.View of a pool whose slots are views that go on across heights.
func Position(view uint64) host.View { return host.View{Round: view} }

// protocol is what all replicas and epochs share. It is immutable.
type protocol struct {
	Config
	propose, notarize, finalize *host.FactKind[uint64, Block]
	nullify                     *host.FactKind[uint64, struct{}]
	proofs                      Proofs[Block]
}

func newProtocol(c Config) *protocol {
	c.Notarize.require("Notarize")
	c.Finalize.require("Finalize")
	c.Nullify.require("Nullify")
	votes := host.Admission[uint64, Block]{View: Position, Check: checkBlock}
	p := &protocol{
		Config: c,
		propose: host.Facts(proposalPool, host.Admission[uint64, Block]{
			View:   Position,
			Check:  c.checkProposal,
			Bodies: func(_ uint64, b Block) []chain.Hash { return []chain.Hash{b.Body} },
		}),
		notarize: host.Facts(c.Notarize.Pool, votes),
		nullify:  host.Facts(c.Nullify.Pool, host.Admission[uint64, struct{}]{View: Position}),
		proofs:   NewProofs[Block](),
	}
	p.finalize = p.notarize
	if c.Finalize.Pool != c.Notarize.Pool {
		p.finalize = host.Facts(c.Finalize.Pool, votes)
	}
	return p
}

func checkBlock(_ host.Epoch, f rule.Fact[uint64, Block]) error {
	if b := f.Value; b.View != f.Slot || b.ParentView >= b.View {
		return fmt.Errorf("a message of view %d has a block of view %d on view %d", f.Slot, b.View, b.ParentView)
	}
	return nil
}

func (c Config) checkProposal(e host.Epoch, f rule.Fact[uint64, Block]) error {
	if want := c.leader(e, f.Slot); f.Author != want {
		return fmt.Errorf("member %d proposes in view %d, whose leader is %d", f.Author, f.Slot, want)
	}
	return checkBlock(e, f)
}

func (p *protocol) verifyDecision(e host.Epoch, d host.Decide, c host.Certificate) error {
	quorum, err := p.Finalize.among(e, "Finalize")
	if err != nil {
		return err
	}
	path, err := p.proofs.Path(d)
	if err != nil {
		return err
	}
	last := path[len(path)-1]
	return CheckWeight(d, p.finalize.Weight(c, last.View, last), quorum)
}
