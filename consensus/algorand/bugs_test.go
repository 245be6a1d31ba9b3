package algorand

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/ruletest"
	"github.com/synodkit/synod/consensus/rule"
)

// go-algorand once ignored a cert bundle of an earlier period.
func TestCertBundleOfAnEarlierPeriodCommits(t *testing.T) {
	bug := rule.For("Commitment", certBundles,
		func(tx *rule.Tx, s *state, b bundle) bool {
			return tx.Given("undecided", s.undecided(tx)) && tx.Given("of no earlier period", b.At.Period >= s.period.Get(tx))
		},
		func(tx *rule.Tx, s *state, b bundle) { s.commit(tx, b) })
	for height, commitment := range []rule.Rule[*state]{bug, ruleCommitment()} {
		p := newPlayer(1)
		p.run(t, ruletest.Replace(p.family(), commitment), func() {
			x, body := p.block(0, "x")
			for _, period := range []uint64{2, 1, 0} { // the first waits until the replica is in period 1
				p.hear(p.bundleOf(period, next, x.Value)...)
			}
			require.EqualValues(t, 3, p.Status().Round)
			p.hear(p.bundleOf(0, cert, x.Value)...)
			p.Offer(body)
			require.EqualValues(t, height, p.Status().Height)
		})
	}
}

// A flood of votes that cannot be judged yet (arXiv 1901.10019) costs no verification and bounded
// memory, and does not displace the early votes of another peer.
func TestFloodOfFutureVotes(t *testing.T) {
	const budget = 4 << 10
	for _, without := range []string{"", "relay rule", "budget"} {
		p := newPlayer(1)
		c := ruletest.Config(p.epoch(0))
		if without != "budget" {
			c.Limits.EarlyBytes = budget
		}
		if without == "relay rule" {
			p.vote = host.Facts("vote", host.Admission[slot, vote]{
				View: slot.view, Check: func(e host.Epoch, f rule.Fact[slot, vote]) error { return p.checkVoteWith(e, p.seeds, f) },
			})
		}
		require.NoError(t, ruletest.RunSolo(p.family(), c, func(s *ruletest.Solo) {
			p.Solo = s
			for i := range uint64(300) {
				p.Receive("flood", ruletest.Fact(1, 1, slot{1 + i%4, 2 + i/10, next + step(i%10)}, vote{}))
			}
			stats := p.Status().Stats
			require.Equal(t, without == "", stats.Verified == 0 && stats.EarlyBytes <= budget, "without %q: %+v", without, stats)

			x, first := p.block(0, "x")
			certificate := p.bundleOf(0, cert, x.Value)
			y, second := p.reach("previous round")
			p.hear(append(p.bundleOf(0, cert, y.Value), certificate...)...)
			p.Offer(first)
			p.Offer(second)
			require.EqualValues(t, 2, p.Status().Height)
		}))
	}
}

func (p *player) requireBlame(t *testing.T, want string) {
	require.Len(t, p.Blamed, 1, want)
	require.ErrorIs(t, p.Blamed[0], host.ErrRefused)
	require.ErrorContains(t, p.Blamed[0], want)
	p.Blamed = nil
}

func TestFalseProposalsAreViolations(t *testing.T) {
	eachMode(t, func(p *player) {
		for want, change := range map[string]func(*proposal){
			"is not that of member": func(x *proposal) { x.Credential.Proof = x.SeedProof },
			"and has won":           func(x *proposal) { x.Credential.Seats = math.MaxUint64 },
			"has priority":          func(x *proposal) { x.Priority = chain.Hash{} },
			"has the seed":          func(x *proposal) { x.Value.Seed[0]++ },
			"without a valid proof": func(x *proposal) { x.SeedProof = "" },
			"is based on seeds":     func(x *proposal) { x.Value.Basis[0]++ },
			"a value of member 9":   func(x *proposal) { x.Value.Proposer = 9 },
			"and period 1":          func(x *proposal) { x.Value.Period = 1 },
		} {
			x, _ := p.block(0, "x")
			change(&x)
			p.hear(p.proposalOf(0, x))
			p.requireBlame(t, want)
		}
	})
}

func TestFalseVotesAndCertificatesAreViolations(t *testing.T) {
	eachMode(t, func(p *player) {
		x, body := p.block(0, "x")
		inflated := p.ballot(1, p.at(0, cert), x.Value)
		inflated.Credential.Seats += 100
		for want, fact := range map[string][]byte{
			"a cert vote for bottom": p.voteOf(1, 0, cert, value{}),
			"a down vote for":        p.voteOf(1, 0, down, x.Value),
			`in step "propose"`:      p.voteOf(1, 0, propose, x.Value),
			`in step "next 24"`:      p.voteOf(1, 0, next+24, x.Value),
			"of round 0 in round 1":  ruletest.Fact(1, 1, slot{Step: next}, vote{}),
			"credential":             ruletest.Fact(1, 2, p.at(0, cert), inflated),
		} {
			p.hear(fact)
			p.requireBlame(t, want)
		}
		for _, votes := range [][][]byte{
			nil, {p.voteOf(1, 0, cert, x.Value)}, {ruletest.Fact(1, 1, p.at(0, cert), inflated)},
			p.bundleOf(0, soft, x.Value), p.bundleOf(1, cert, x.Value), p.bundleOf(0, cert, value{Period: 1}),
		} {
			p.learn(x.Value, body, votes...)
			p.requireBlame(t, consensus.ErrCertificate.Error())
		}
		votes := p.bundleOf(0, cert, x.Value)
		p.learn(x.Value, append(body, '!'), votes...)
		p.requireBlame(t, "another block")
		p.seeds.Anchors[0][0]++
		p.learn(x.Value, body, votes...)
		p.requireBlame(t, "seed")
		p.seeds.Anchors[0][0]--
		p.learn(x.Value, body, votes...)
		require.EqualValues(t, 1, p.Status().Height)
	})
}
