package algorand

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/internal/ruletest"
)

// The seven states and fourteen events of agreement/player_permutation_test.go in algorand/go-algorand.
// The host verifies within one step, so an event's "present" and "verified" forms are one, which
// leaves nine. Two outcomes differ: messages of another round are not verified, so they are neither
// relayed nor blamed, and those of the next round wait.
func TestPlayerPermutations(t *testing.T) {
	events := []string{"soft vote", "reproposal", "proposal", "payload", "cert bundle", "bad vote", "bad proposal", "bad bundle", "bad payload"}
	for state, outcomes := range map[string]string{
		"same round":     "relay relay relay  ignore  relay  blame blame blame ignore",
		"next round":     "ignore ignore ignore ignore ignore ignore ignore ignore ignore",
		"previous round": "wait  wait  wait   ignore  wait   wait  wait  wait  ignore",
		"proposal seen":  "relay relay ignore keep    relay  blame blame blame ignore",
		"soft threshold": "relay relay ignore certify relay  blame blame blame ignore",
		"cert threshold": "relay relay ignore commit  ignore blame blame blame ignore",
		"payload seen":   "relay relay ignore ignore  commit blame blame blame ignore",
	} {
		for i, want := range strings.Fields(outcomes) {
			p := newPlayer(1)
			p.run(t, p.family(), func() {
				x, body := p.reach(state)
				require.Equal(t, want, p.outcome(events[i], x, body), "%s: %s", state, events[i])
			})
		}
	}
}

func (p *player) reach(state string) (proposal, []byte) {
	x, body := p.block(0, "x")
	switch state {
	case "next round":
		p.learn(x.Value, body, p.bundleOf(0, cert, x.Value)...)
	case "previous round":
		p.seeds, p.parent = p.seeds.after(x.Value), x.Value.Body
		return p.block(0, "y")
	case "proposal seen":
		p.hear(p.proposalOf(0, x))
	case "soft threshold":
		p.hear(p.proposalOf(0, x))
		p.hear(p.bundleOf(0, soft, x.Value)...)
	case "cert threshold":
		p.hear(p.proposalOf(0, x))
		p.hear(p.bundleOf(0, cert, x.Value)...)
	case "payload seen":
		p.hear(p.proposalOf(0, x))
		p.Offer(body)
	}
	return x, body
}

func (p *player) outcome(event string, x proposal, body []byte) string {
	before, kept, forged := p.Status(), false, x
	forged.Credential.Proof += "!"
	switch event {
	case "soft vote":
		p.hear(p.voteOf(1, 0, soft, value{Proposer: 1})) // new in every state
	case "reproposal":
		p.hear(p.proposalOf(1, p.propose(p.epoch(1), p.seeds.tickets(), p.at(1, propose), x.Value)))
	case "proposal":
		p.hear(p.proposalOf(0, x))
	case "payload":
		kept = p.Offer(body)
	case "cert bundle":
		p.hear(p.bundleOf(0, cert, x.Value)...)
	case "bad vote":
		p.hear(append(p.voteOf(1, 0, soft, value{Proposer: 1}), '!'))
	case "bad proposal":
		p.hear(p.proposalOf(0, forged))
	case "bad bundle":
		p.learn(x.Value, body, p.voteOf(1, 0, cert, x.Value))
	case "bad payload":
		kept = p.Offer(append(body, '!'))
	}
	switch after := p.Status(); {
	case len(p.Blamed) > 0:
		return "blame"
	case after.Height > before.Height:
		return "commit"
	case p.voted(0, cert, x.Value):
		return "certify"
	case kept:
		return "keep"
	case after.Stats.Admitted > before.Stats.Admitted:
		return "relay"
	case after.Stats.EarlyBytes > 0:
		return "wait"
	}
	return "ignore"
}

func TestRecoveryVotesFollowWhatIsKnown(t *testing.T) {
	eachMode(t, func(p *player) {
		x, body := p.block(0, "x")
		p.hear(p.proposalOf(0, x))
		p.Wait(time.Hour)
		require.True(t, p.voted(0, next, value{}) && p.voted(0, next+10, value{}) && p.voted(0, down, value{}))

		p.hear(p.bundleOf(0, soft, x.Value)...)
		p.Offer(body)
		p.Wait(4 * time.Second)
		require.True(t, p.voted(0, late, x.Value), "fast recovery does not wait for the next step")
		require.False(t, p.voted(0, cert, x.Value), "the deadline has passed")

		y, _ := p.block(1, "y")
		p.hear(append(p.bundleOf(0, late, x.Value), p.proposalOf(1, y))...)
		p.Wait(time.Minute)
		require.True(t, p.Relays(p.proposalOf(1, p.propose(p.epoch(0), p.seeds.tickets(), p.at(1, propose), x.Value))))
		require.True(t, p.voted(1, soft, x.Value) && p.voted(1, next, x.Value) && p.voted(1, redo, x.Value))
		require.False(t, p.voted(1, down, value{}))

		p.hear(p.bundleOf(0, next, value{})...)
		p.Wait(6 * time.Second)
		require.True(t, p.voted(1, down, value{}))
	})
}

func TestFilteringEndsOnceAThirdHasVotedAlike(t *testing.T) {
	for _, alike := range []bool{false, true} {
		p := newPlayer(1)
		p.run(t, p.family(), func() {
			x, _ := p.block(0, "x")
			p.hear(p.bundleOf(0, next, x.Value)...)
			p.hear(p.bundleOf(1, next, x.Value)...)
			theirs := value{Period: 2}
			if alike {
				theirs = x.Value
			}
			p.hear(p.voteOf(1, 2, soft, theirs))
			require.False(t, p.voted(2, soft, x.Value), "three tenths may be faulty")
			p.hear(p.voteOf(2, 2, soft, theirs))
			require.Equal(t, alike, p.voted(2, soft, x.Value))
		})
	}
}

func TestOnlyEvenPeriodsWaitWithAPinnedValue(t *testing.T) {
	eachMode(t, func(p *player) {
		x, _ := p.block(0, "x")
		p.hear(p.bundleOf(0, next, x.Value)...)
		p.Wait(time.Millisecond)
		require.True(t, p.voted(1, soft, x.Value))

		p.hear(p.bundleOf(1, next, x.Value)...)
		p.Wait(time.Millisecond)
		require.False(t, p.voted(2, soft, x.Value), "a bundle for bottom may still come")
		p.Wait(time.Minute)
		require.True(t, p.voted(2, soft, x.Value))
	})
}

// A reproposal's seed is not checked at admission, so it must not win on priority alone.
func TestReproposalNeedsABundle(t *testing.T) {
	for _, bundled := range []bool{false, true} {
		eachMode(t, func(p *player) {
			old, _ := p.block(0, "x")
			again, _ := p.block(1, "")
			again.Value = old.Value
			p.hear(append(p.bundleOf(0, next, value{}), p.proposalOf(1, again))...)
			if bundled {
				p.hear(p.bundleOf(0, late, old.Value)...)
			}
			p.Wait(time.Second)
			require.Equal(t, bundled, p.voted(1, soft, old.Value))
		})
	}
}

func TestOnlyTheBestBlockIsFetched(t *testing.T) {
	eachMode(t, func(p *player) {
		x, body := p.block(0, "x")
		other := ruletest.Body(1, chain.Hash{}, "y")
		worse := p.proposalOf(0, p.proposeNew(p.epoch(int(x.Value.Proposer%3+1)), p.seeds.tickets(), p.at(0, propose), chain.HashOf(other)))
		p.hear(p.proposalOf(0, x), worse)
		require.True(t, p.Relays(worse))
		require.False(t, p.Offer(other))
		require.True(t, p.Offer(body))
	})
}

func TestEquivocatorCountsOnceForEveryValue(t *testing.T) {
	p := newPlayer(1000)
	p.run(t, p.family(), func() {
		x, body := p.block(0, "x")
		y, z := value{Period: 1}, value{Period: 2}
		p.hear(p.voteOf(1, 0, cert, x.Value), p.voteOf(1, 0, cert, y), p.voteOf(2, 0, cert, x.Value), p.voteOf(3, 0, cert, y))
		require.False(t, p.Offer(body))
		p.hear(p.voteOf(3, 0, cert, z))
		p.Offer(body)
		require.EqualValues(t, 1, p.Status().Height)
	})
}

func TestOnlyTheStagedBlockIsCertified(t *testing.T) {
	for _, payload := range []string{"valid", "invalid"} {
		eachMode(t, func(p *player) {
			frozen, other := p.block(0, "x")
			staged, body := p.block(0, payload)
			p.hear(p.proposalOf(0, frozen))
			p.hear(p.bundleOf(0, soft, staged.Value)...)
			require.True(t, p.Offer(other))
			require.False(t, p.voted(0, cert, staged.Value))
			require.True(t, p.Offer(body))
			require.Equal(t, payload == "valid", p.voted(0, cert, staged.Value))
		})
	}
}
