package relay_test

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/relay"
	"github.com/synodkit/synod/store"
)

func TestNodeThatKeepsUpWaitsForNoDialledPeer(t *testing.T) {
	withFirstSync(t, func(f *firstSync) {
		good := f.chain("good", 2, 1)
		f.serve("good", good, pace{})
		f.serve("stuck", f.chain("other", syncK, 1), pace{header: never, prompt: 1}) // it never shows the rest of its fork
		f.start("good", "stuck")
		f.pass(11 * time.Second)
		for range 3 * syncK {
			f.fill(good, "good", 1, 1)
			f.pass(300 * time.Millisecond)
			assert.Equal(t, f.tip(good), f.tip(f.ours))
			assert.False(t, f.holdsBack())
		}
	})
}

func TestCatchUpPassesADialledPeerThatIsGone(t *testing.T) {
	for name, c := range map[string]struct {
		body           string
		height         int // the good chain has 200 blocks
		prompt         chain.BlockNo
		leaves, passed bool
	}{
		"silent before its first header": {body: "good", height: 200, passed: true},
		"silent on the same chain":       {body: "good", height: 200, prompt: 5, passed: true},
		"silent on a short fork":         {body: "other", height: 10, prompt: 5, passed: true},
		"silent on a long fork":          {body: "other", height: 100, prompt: 5},
		"silent with the highest tip":    {body: "good", height: 201, prompt: 5},
		"gone from a long fork":          {body: "other", height: 300, prompt: 5, leaves: true, passed: true},
		"gone with better headers":       {body: "other", height: 300, prompt: 2 * syncK, leaves: true},
	} {
		withFirstSync(t, func(f *firstSync) {
			good := f.chain("good", 200, 1)
			f.serve("good", good, pace{})
			f.serve("gone", f.chain(c.body, c.height, 1), pace{header: never, prompt: c.prompt})
			f.start("good", "gone")
			f.pass(time.Second)
			if c.leaves {
				must(0, f.net.Part(f.ctx, "gone"))
			}
			f.pass(14 * time.Second)
			assert.Equal(t, c.passed, f.tip(good) == f.tip(f.ours), name)
			assert.Equal(t, !c.passed, f.holdsBack(), name)
		})
	}
}

// The far peer's round trip takes 4 s, so it pauses for that long before each batch of headers.
func TestDialledPeerOnASlowLinkKeepsItsSay(t *testing.T) {
	for _, dial := range [][]string{{"far"}, {"far", "stray"}} {
		withFirstSync(t, func(f *firstSync) {
			best := f.chain("best", 100, 1)
			f.serve("far", best, pace{})
			f.serve("stray", f.chain("stray", 50, 1), pace{})
			f.start(dial...)
			f.pass(time.Minute)
			assert.Equal(t, f.tip(best).String(), f.tip(f.ours).String(), dial)
		})
	}
}

// The dialled peer pauses before the fork, and the public peer's chain of light blocks has the higher tip.
func TestPublicPeersTipTakesNoDialledPeersSay(t *testing.T) {
	withFirstSync(t, func(f *firstSync) {
		f.serve("best", f.fill(f.chain("best", 10, 1), "best", 90, 2), pace{header: 20 * time.Second, prompt: 5})
		f.serve("stray", f.fill(f.chain("best", 10, 1), "stray", 140, 1), pace{})
		f.start("best")
		f.pass(50 * time.Second)
		assert.LessOrEqual(t, int(f.tip(f.ours).BlockNo), 10+syncK, "no block of the fork is final")
	})
}

// The first K blocks of the stray's chain bring the node within K blocks of both tips.
func TestCatchUpLastsUntilNoRivalIsAwaited(t *testing.T) {
	withFirstSync(t, func(f *firstSync) {
		best := f.chain("best", 2*syncK, 1)
		f.serve("stray", f.chain("stray", syncK+10, 1), pace{})
		f.serve("best", best, pace{header: time.Second})
		f.start("best", "stray")
		f.pass(time.Minute)
		assert.Equal(t, f.tip(best), f.tip(f.ours))
	})
}

func TestWaitingNodeFetchesOnlyEnoughToLeaveItsFork(t *testing.T) {
	for name, c := range map[string]struct {
		own    int
		weight uint32 // of our blocks; those of the held chain weigh 2
		height int
		leaves bool
	}{
		"no fork":                     {},
		"equal weights":               {own: 3, weight: 2, height: 4, leaves: true},
		"heavy blocks":                {own: 3, weight: 6, height: 10, leaves: true},
		"a shallow fork that is dear": {own: 3, weight: 20, height: 3}, // to leave it would make the held chain final
		"a deep fork that is dear":    {own: syncK / 2, weight: 6, height: 31, leaves: true},
	} {
		withFirstSync(t, func(f *firstSync) {
			held := f.chain("held", 200, 2)
			f.fill(f.ours, "ours", c.own, c.weight)
			before := f.tip(f.ours)
			f.serve("held", held, pace{})
			f.start("held")
			f.pass(9 * time.Second)
			assert.EqualValues(t, c.height, f.tip(f.ours).BlockNo, name)
			assert.Equal(t, c.leaves, f.tip(f.ours) != before, name)
			assert.True(t, f.holdsBack(), name)
			f.pass(5 * time.Second)
			assert.Equal(t, f.tip(held), f.tip(f.ours), name)
		})
	}
}

// The node cannot tell a dead address from a late peer, and may be the only link between producers.
func TestNewNodeWhoseDialledPeersAreAllDeadFollowsPublicOnes(t *testing.T) {
	withFirstSync(t, func(f *firstSync) {
		theirs := f.chain("public", 200, 1)
		f.serve("public", theirs, pace{})
		f.start("dead")
		f.pass(9 * time.Second)
		assert.Zero(t, f.tip(f.ours).BlockNo)
		f.pass(5 * time.Second)
		assert.Equal(t, f.tip(theirs), f.tip(f.ours))
	})
}

func TestADozenDialledPeersTakeFewComparisons(t *testing.T) {
	comparisons := func(peers int) (count int) {
		withFirstSync(t, func(f *firstSync) {
			f.ours = must(chainsel.Open(f.ctx, f.scope, chainsel.Config[int]{
				K: syncK, Ledger: refusing{}, Store: store.NewMemory(),
				CompareHeaders: func(a, b *chain.Header) int {
					count++
					return bytes.Compare(a.Proof(), b.Proof())
				},
			}))
			f.relay = relay.New(f.scope, f.ours, relay.Config{})
			theirs := f.chain("good", 100, 1)
			var dial []string
			for i := range peers {
				dial = append(dial, fmt.Sprint("peer", i))
				f.serve(p2p.PeerID(dial[i]), theirs, pace{header: time.Duration(20+i) * time.Millisecond}) // so that no headers arrive together
			}
			f.start(dial...)
			f.pass(20 * time.Second)
			assert.Equal(t, f.tip(theirs), f.tip(f.ours))
		})
		t.Logf("%d peers take %d comparisons", peers, count)
		return count
	}
	const perPeerMax = 150 // one and a half for each of its headers
	for _, peers := range []int{3, 12} {
		assert.Less(t, comparisons(peers), peers*perPeerMax)
	}
}
