package scenarios_test

import (
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/canon"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// The toys use the host as protocols of their shapes do. None replaces a faulty leader.

type toyBlock struct {
	Height       uint64
	Body, Parent chain.Hash
}

type (
	toyKind = host.FactKind[uint64, toyBlock]
	toyFact = rule.Fact[uint64, toyBlock]
	toyRule = rule.Rule[*toy]
)

type toy struct {
	host.Epoch
	voteKind      *toyKind
	blocks, votes *rule.Pool[uint64, toyBlock]
	head          *rule.Var[toyBlock]
	applied       *rule.Var[uint64]
	building      *rule.Var[toyBlock]
	asked         *rule.Var[map[chain.Hash]toyBlock]
	valid         *rule.Var[map[chain.Hash]toyBlock]
	count         *rule.Var[uint64]
	timer         *rule.Timer
}

// toyKinds has two pools of the same types. Votes for one height in two rounds are an offence.
func toyKinds() (blocks, votes *toyKind) {
	view := func(round uint64) host.View { return host.View{Round: round} }
	blocks = host.Facts("block", host.Admission[uint64, toyBlock]{
		View: view, Bodies: func(_ uint64, b toyBlock) []chain.Hash { return []chain.Hash{b.Body} },
	})
	return blocks, host.Facts("vote", host.Admission[uint64, toyBlock]{
		View:     view,
		Conflict: func(a, b toyFact) bool { return a.Value.Height == b.Value.Height },
		Check: func(_ host.Epoch, f toyFact) error {
			if f.Value.Height == 0 {
				return errors.New("no height")
			}
			return nil
		},
	})
}

func toyFamily(traits host.Traits, rules ...toyRule) host.Family[*toy] {
	blocks, votes := toyKinds()
	traits.Byzantine = true
	return host.Family[*toy]{Name: "toy", Traits: traits, Facts: []host.Kind{blocks, votes}, Table: func(e host.Epoch) rule.Table[*toy] {
		return rule.Table[*toy]{Rules: rules, New: func(s *rule.Space) *toy {
			return &toy{
				Epoch: e, voteKind: votes, blocks: blocks.Pool(s, e), votes: votes.Pool(s, e),
				head: rule.Volatile(s, "head", toyBlock{Height: e.Applied}), applied: rule.Volatile(s, "applied", e.Applied),
				building: rule.Volatile(s, "building", toyBlock{}), count: rule.Volatile(s, "count", uint64(0)),
				asked: rule.Volatile(s, "asked", map[chain.Hash]toyBlock{}), valid: rule.Volatile(s, "valid", map[chain.Hash]toyBlock{}),
				timer: s.Timer("timer"),
			}
		}}
	}}
}

func toyOn[M any](name string, do func(*rule.Tx, *toy, M)) toyRule {
	return rule.On(name, func(*rule.Tx, *toy, M) bool { return true }, do)
}

func toyPut(tx *rule.Tx, set *rule.Var[map[chain.Hash]toyBlock], b toyBlock) {
	next := maps.Clone(set.Get(tx))
	next[b.Body] = b
	set.Set(tx, next)
}

func toyValues(tx *rule.Tx, pool *rule.Pool[uint64, toyBlock]) (all []toyBlock) {
	for _, round := range pool.Slots(tx) {
		all = append(all, pool.Values(tx, round)...)
	}
	return all
}

func toyProposed(tx *rule.Tx, p *toy) []toyBlock { return toyValues(tx, p.blocks) }

func (p *toy) silent(tx *rule.Tx, pool *rule.Pool[uint64, toyBlock], round uint64) bool {
	_, spoke := pool.Own(tx, round)
	return p.Voting() && !spoke
}

func (p *toy) isValid(tx *rule.Tx, b toyBlock) bool { return p.valid.Get(tx)[b.Body] == b }

func (p *toy) extend(tx *rule.Tx, round uint64) {
	b := toyBlock{Height: p.head.Get(tx).Height + 1, Parent: p.head.Get(tx).Body}
	p.building.Set(tx, b)
	tx.Early(rule.Host, host.Build{Token: round, Height: b.Height, Parent: b.Parent})
}

// toyBasics proposes what is built, validates what is proposed, and follows decisions.
func toyBasics(more ...toyRule) []toyRule {
	return append(more,
		toyOn("propose", func(tx *rule.Tx, p *toy, m host.Built) {
			b := p.building.Get(tx)
			b.Body = m.Body
			p.blocks.Say(tx, m.Token, b)
		}),
		rule.For("validate", toyProposed, func(tx *rule.Tx, p *toy, b toyBlock) bool {
			return tx.Given("once", p.asked.Get(tx)[b.Body] == toyBlock{})
		}, func(tx *rule.Tx, p *toy, b toyBlock) {
			toyPut(tx, p.asked, b)
			tx.Early(rule.Host, host.Validate{Height: b.Height, Body: b.Body, Parent: b.Parent})
		}),
		toyOn("validated", func(tx *rule.Tx, p *toy, m host.Validated) {
			if m.Valid {
				toyPut(tx, p.valid, p.asked.Get(tx)[m.Body])
			}
		}),
		toyOn("learned", func(tx *rule.Tx, p *toy, m host.Learned) {
			if m.Height >= p.head.Get(tx).Height {
				p.head.Set(tx, toyBlock{Height: m.Height, Body: m.Bodies[0]})
			}
		}),
		toyOn("applied", func(tx *rule.Tx, p *toy, m host.Applied) {
			p.applied.Set(tx, m.Height)
			p.blocks.Floor(tx, m.Height)
			p.votes.Floor(tx, m.Height)
		}),
	)
}

// toyLead enters the round after the head, whose number is its height. Member 0 proposes, or all do.
func toyLead(all bool) toyRule {
	return rule.Upon("enter", func(tx *rule.Tx, p *toy) bool {
		return tx.Given("a new head", p.building.Get(tx).Height <= p.head.Get(tx).Height)
	}, func(tx *rule.Tx, p *toy) {
		round := p.head.Get(tx).Height + 1
		p.building.Set(tx, toyBlock{Height: round})
		tx.Early(rule.Host, host.Entered{View: host.View{Round: round}})
		if (all || p.Self == 0) && p.silent(tx, p.blocks, round) {
			p.extend(tx, round)
		}
	})
}

// chainedToy builds on certified blocks, and decides the parent of each.
func chainedToy() host.Family[*toy] {
	f := toyFamily(host.Traits{Speculates: true}, toyBasics(
		rule.For("vote", toyProposed, func(tx *rule.Tx, p *toy, b toyBlock) bool {
			return tx.Given("valid", p.isValid(tx, b)) && tx.Given("open", b.Height > p.applied.Get(tx)) &&
				tx.Given("once", p.silent(tx, p.votes, b.Height))
		}, func(tx *rule.Tx, p *toy, b toyBlock) { p.votes.Say(tx, b.Height, b) }),
		rule.For("certify", func(tx *rule.Tx, p *toy) []toyBlock { return toyValues(tx, p.votes) }, func(tx *rule.Tx, p *toy, b toyBlock) bool {
			return tx.Given("next", b.Height == p.head.Get(tx).Height+1) &&
				tx.Given("quorum", p.votes.Weight(tx, b.Height, b) >= uint64(consensus.TwoThirds(p.Members.Total())))
		}, func(tx *rule.Tx, p *toy, b toyBlock) {
			p.head.Set(tx, b)
			if b.Height > p.First {
				tx.Early(rule.Host, host.Decide{Height: b.Height - 1, Bodies: []chain.Hash{b.Parent}, Cites: []host.Citation{p.voteKind.Cite(b.Height, b)}})
			}
		}),
		toyLead(false),
	)...)
	_, votes := toyKinds()
	f.VerifyDecision = func(e host.Epoch, d host.Decide, c host.Certificate) error {
		for _, v := range votes.Cited(c) {
			if v.Slot == d.Height+1 && v.Value.Parent == d.Bodies[0] && votes.Weight(c, v.Slot, v.Value) >= consensus.TwoThirds(e.Members.Total()) {
				return nil
			}
		}
		return consensus.ErrCertificate
	}
	return f
}

const toyDepth = 8

// forkingToy takes turns by slot, prefers the longest chain, and decides by depth.
func forkingToy() host.Family[*toy] {
	return toyFamily(host.Traits{Forks: true, Ticks: true}, toyBasics(
		toyOn("forge", func(tx *rule.Tx, p *toy, t host.Tick) {
			if p.Members.RoundRobin(t.Slot) == int(p.Self) && p.silent(tx, p.blocks, t.Slot) {
				p.extend(tx, t.Slot)
			}
		}),
		rule.For("select", toyProposed, func(tx *rule.Tx, p *toy, b toyBlock) bool {
			return tx.Given("valid", p.isValid(tx, b)) && tx.Given("longer", b.Height > p.head.Get(tx).Height)
		}, func(tx *rule.Tx, p *toy, b toyBlock) {
			p.head.Set(tx, b)
			tx.Early(rule.Host, host.Prefer{Head: b.Body})
			for at := b; at.Height > p.applied.Get(tx); at = p.asked.Get(tx)[at.Parent] {
				if at.Height+toyDepth <= b.Height {
					tx.Early(rule.Host, host.Decide{Height: at.Height, Bodies: []chain.Hash{at.Body}})
				}
			}
		}),
	)...)
}

// dagToy decides one batch of every member in each round.
func dagToy() host.Family[*toy] {
	layer := func(tx *rule.Tx, p *toy) (bodies []chain.Hash) {
		for _, b := range p.blocks.Values(tx, p.head.Get(tx).Height+1) {
			if p.isValid(tx, b) {
				bodies = append(bodies, b.Body)
			}
		}
		slices.SortFunc(bodies, func(a, b chain.Hash) int { return slices.Compare(a[:], b[:]) })
		return bodies
	}
	return toyFamily(host.Traits{Merges: true}, toyBasics(toyLead(true),
		rule.Upon("commit", func(tx *rule.Tx, p *toy) bool {
			return tx.Given("complete", len(layer(tx, p)) == p.Members.Len())
		}, func(tx *rule.Tx, p *toy) {
			height := p.head.Get(tx).Height + 1
			tx.Early(rule.Host, host.Decide{Height: height, Bodies: layer(tx, p)})
			p.head.Set(tx, toyBlock{Height: height})
		}),
	)...)
}

type (
	toyQuery struct{ toyBlock }
	toyChit  struct{ toyBlock }
)

// samplingToy decides a block once three random polls have confirmed it.
func samplingToy() host.Family[*toy] {
	f := toyFamily(host.Traits{}, toyBasics(toyLead(false),
		rule.For("poll", toyProposed, func(tx *rule.Tx, p *toy, b toyBlock) bool {
			return tx.Given("next", b.Height == p.head.Get(tx).Height+1) && tx.Given("due", !p.timer.Armed(tx) || p.timer.Expired(tx))
		}, func(tx *rule.Tx, p *toy, b toyBlock) {
			p.timer.Arm(tx, 30*time.Millisecond)
			tx.Send(rule.Peer(rule.Choose(tx, p.Members.Len())), toyQuery{b})
		}),
		toyOn("answer", func(tx *rule.Tx, p *toy, q toyQuery) {
			if p.isValid(tx, q.toyBlock) {
				tx.Send(tx.From(), toyChit(q))
			}
		}),
		toyOn("count", func(tx *rule.Tx, p *toy, c toyChit) {
			p.count.Set(tx, p.count.Get(tx)+1)
			if p.count.Get(tx) >= 3 && c.Height == p.head.Get(tx).Height+1 {
				p.count.Set(tx, 0)
				p.head.Set(tx, c.toyBlock)
				tx.Early(rule.Host, host.Decide{Height: c.Height, Bodies: []chain.Hash{c.Body}})
			}
		}),
	)...)
	f.Direct = canon.NewCodec(toyQuery{}, toyChit{})
	return f
}

// toyEcho repeats the first vote of round 1.
func toyEcho() toyRule {
	return rule.For("echo", func(tx *rule.Tx, p *toy) []toyBlock { return p.votes.Values(tx, 1) }, func(tx *rule.Tx, p *toy, _ toyBlock) bool {
		return tx.Given("once", p.silent(tx, p.votes, 1))
	}, func(tx *rule.Tx, p *toy, b toyBlock) { p.votes.Say(tx, 1, b) })
}
