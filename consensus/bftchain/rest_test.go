package bftchain

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

func TestEmptyBlocksKeepUpWithTheClock(t *testing.T) {
	const idle = 10 * time.Second
	underEachProtocol(t, time.Millisecond, func(w *network) {
		if w.traits().Ticks { // it makes a block in each slot
			return
		}
		w.tune(func(c *wordConfig) { c.Idle = idle })
		w.start(0, 1, 2, 3)
		w.say(0, 1)
		for range 40 {
			w.pass(7 * time.Second)
			w.Less(env.Since(w.ctx, w.configs[0].Genesis.SlotStart(w.tip(0).Point.Slot)), idle+3*time.Second)
		}
		w.Less(w.tip(0).BlockNo, chain.BlockNo(200), "the chain does not pause")
	})
}

func TestReturnedValidatorSaysWhyItDoesNotVote(t *testing.T) {
	underEachProtocol(t, time.Millisecond, func(w *network) {
		w.start(0, 1, 2, 3, follower)
		w.say(0, 2)
		w.stop(3)
		from := uint64(w.tip(0).BlockNo) + 100
		w.configs[3].Store, w.configs[3].VoteFrom = store.NewMemory(), from
		w.start(3)
		w.await(3, "word2")
		w.pass(10 * time.Second)
		w.Contains(w.status(3).Explain(nil), fmt.Sprintf("height %d, below which this member does not vote", from))
		w.NotContains(w.status(0).Explain(nil)+w.status(follower).Explain(nil), "VoteFrom")

		w.stop(0, 1, 2, 3, follower)
		w.tune(func(c *wordConfig) { c.Idle, c.VoteFrom = time.Second, 0 })
		w.start(0, 1, 2, 3)
		w.True(w.within(10*time.Minute, func(tx *stm.Tx) bool { return w.statuses[3](tx).Voting }), w.status(3).Explain(nil))
		w.NotContains(w.status(3).Explain(nil), "VoteFrom")
		w.stop(2)
		w.say(3, 1)
	})
}

// watchedStore reports the failure of a read or a background job, as a Pebble store does.
type watchedStore struct {
	store.Store
	failure *stm.Var[error]
}

func (s watchedStore) Disk() *store.Disk { return &store.Disk{Failed: s.failure.Get} }

func TestFailedStoreEndsARestingNode(t *testing.T) {
	simulate(t, tendermint.Protocol(), time.Millisecond, func(w *network) {
		st := watchedStore{store.NewMemory(), new(stm.Var[error])}
		w.configs[0].Store, w.mayEnd[0] = st, true
		w.start(0, 1, 2, 3)
		w.say(0, 1)
		w.pass(time.Minute)
		st.failure.Store(w.ctx, store.ErrFailed)
		w.pass(time.Second)
		w.ErrorIs(stm.Peek(w.ctx, w.ended[0]), store.ErrFailed)
	})
}

func TestNodeEndsWithItsScope(t *testing.T) {
	underEachProtocol(t, time.Millisecond, func(w *network) {
		w.configs[0].Store = watchedStore{store.NewMemory(), new(stm.Var[error])}
		var n *wordNode
		w.NoError(registry.Run(w.ctx, func(ctx context.Context, s *registry.Scope) (err error) {
			if n, err = Open(ctx, s, w.configs[0]); err != nil {
				return err
			}
			return env.Sleep(ctx, time.Second)
		}))
		w.False(stm.Peek(w.ctx, n.Replica.Status).Running)
	})
}

// shouting is a build of words that has another state after the same blocks.
type shouting struct{ words }

func (l shouting) Encode(s []string) iter.Seq[[]byte] {
	return l.words.Encode([]string{strings.ToUpper(strings.Join(s, " "))})
}

func TestDivergedStatesAreNoticed(t *testing.T) {
	simulate(t, tendermint.Protocol(), time.Millisecond, func(w *network) {
		w.configs[2].Ledger, w.configs[3].Ledger = shouting{}, shouting{}
		w.start(0, 1, 2, 3)
		w.say(0, 10)
		w.pass(10 * time.Minute)
		w.Contains(w.status(0).Warning, "snapshot")
	})
}

func TestFollowerCatchesUpBehindAFollower(t *testing.T) {
	simulate(t, tendermint.Protocol(), time.Millisecond, func(w *network) {
		w.configs[3].Key, w.dials[3] = sign.PrivateKey{}, []string{"4"}
		w.tune(func(c *wordConfig) { c.Retain = 1 })
		w.start(0, 1, 2, follower)
		w.say(0, 30)
		w.Positive(stm.Peek(w.ctx, w.nodes[follower].Chain.Base).BlockNo)
		w.start(3)
		w.await(3, "word30")
	})
}

// closing is words whose Check refuses the words that begin with "late" once the chain has any other.
type closing struct{ words }

func (l closing) Check(s []string, word string) ([]string, error) {
	if strings.HasPrefix(word, "late") && slices.Contains(s, "word1") {
		return nil, errors.New("expired")
	}
	return l.words.Check(s, word)
}

// Refused words leave the journal only with further blocks, which a resting chain makes only for a new word.
func TestJournalFullOfExpiredWordsTakesANewOne(t *testing.T) {
	const journal = 8
	simulate(t, tendermint.Protocol(), time.Millisecond, func(w *network) {
		w.tune(func(c *wordConfig) { c.Ledger, c.Limits.LocalMax = closing{}, journal })
		w.start(follower)
		for i := range journal {
			_, err := w.nodes[follower].Pool.Submit(w.ctx, fmt.Append(nil, "late", i))
			w.NoError(err)
		}
		w.stop(follower)
		w.start(0, 1, 2, 3)
		w.say(0, 1)
		w.start(follower)
		w.pass(10 * time.Minute)
		w.say(follower, 2)
	})
}

// outdated is a ledger for which each transaction has expired, which only Apply knows. It counts its checks.
type outdated struct {
	words
	checks *int
}

func (l outdated) Check(s []string, _ string) ([]string, error) {
	*l.checks++
	return s, nil
}

func (outdated) Apply(s []string, b chain.Block) ([]string, error) {
	if len(b.Body) > 0 {
		return nil, errors.New("expired")
	}
	return s, nil
}

// The pool checks all that is left after each audit, so a backlog must not take many of them.
func TestAuditClearsALargeExpiredBacklog(t *testing.T) {
	const count = 1 << 15
	simulate(t, tendermint.Protocol(), time.Millisecond, func(w *network) {
		checks := 0
		w.configs[follower].Ledger = outdated{checks: &checks}
		w.start(follower)
		pool := w.nodes[follower].Pool
		for i := range count {
			w.NoError(pool.Offer(w.ctx, fmt.Append(nil, "word", i)))
		}
		began := env.Now(w.ctx)
		w.True(w.within(time.Hour, func(tx *stm.Tx) bool { return pool.Stats(tx).Count == 0 }))
		took := env.Since(w.ctx, began)
		t.Logf("%v and %d checks", took, checks)
		w.Less(checks, 12*count)
		w.Less(took, 15*time.Second)
	})
}
