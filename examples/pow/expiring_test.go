package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// expiring is a ledger whose Apply refuses more than its Check. A word such as "sale@3" expires after block 3.
type expiring struct{ words }

func (l expiring) Apply(state []string, b chain.Block) ([]string, error) {
	for _, word := range strings.Fields(string(b.Body)) {
		_, suffix, _ := strings.Cut(word, "@")
		last, err := strconv.ParseUint(suffix, 10, 64)
		if err == nil && uint64(b.Header.BlockNo()) > last {
			return nil, fmt.Errorf("%q has expired before block %d", word, b.Header.BlockNo())
		}
	}
	return l.words.Apply(state, b)
}

// Running nodes accept such a word, so a release that refused it would leave their network.
func TestCommandLetsNoWordExpire(t *testing.T) {
	simulate(t, func(ctx context.Context, s *registry.Scope) {
		n := must(start(ctx, s, store.NewMemory()))
		addAll(ctx, n, solve(must(stm.Query(ctx, n.chain.Tip)), 1, []byte("sale@0")))
		assert.Equal(t, []string{"sale@0"}, must(stm.Query(ctx, n.chain.Selection)).State)
	})
}

// The pool is as a deep rollback leaves it, with expired words between the others.
func TestExpiredWordsCostNoWork(t *testing.T) {
	simulate(t, func(ctx context.Context, s *registry.Scope) {
		const late = 200
		n := openSmall(ctx, s, mempool.Limits{})
		var log strings.Builder
		n.log = &log
		for i := range late {
			must(n.pool.Submit(ctx, fmt.Append(nil, i, "@0")))
			must(n.pool.Submit(ctx, fmt.Append(nil, "w", i)))
		}
		s.Go("mine", n.mine)
		assert.NoError(t, env.Sleep(ctx, 20*time.Second))
		assert.Len(t, must(stm.Query(ctx, n.chain.Selection)).State, late)
		assert.Zero(t, must(stm.Query(ctx, n.chain.Stats)).Invalid)
		assert.Equal(t, mempool.Refused, stageOf(ctx, n, "0@0"))
		assert.Equal(t, late, strings.Count(log.String(), "the miner rejects"))
		assert.Contains(t, log.String(), `"0@0" has expired`)
	})
}

func TestExpiredWordsCauseNoEmptyBlocks(t *testing.T) {
	for _, localMax := range []int{1, 2} { // one word fills the first journal
		simulate(t, func(ctx context.Context, s *registry.Scope) {
			n := openSmall(ctx, s, mempool.Limits{LocalMax: localMax})
			must(n.pool.Submit(ctx, []byte("own@0")))
			s.Go("mine", n.mine)
			for i := range 100 {
				assert.NoError(t, n.pool.Offer(ctx, fmt.Append(nil, i, "@0")))
				assert.NoError(t, env.Sleep(ctx, time.Second/2))
			}
			assert.NoError(t, env.Sleep(ctx, time.Minute))
			assert.Zero(t, must(stm.Query(ctx, n.chain.Tip)).BlockNo)
			must(n.pool.Submit(ctx, []byte("next")))
			assert.NoError(t, env.Sleep(ctx, time.Minute))
			assert.Equal(t, mempool.Included, stageOf(ctx, n, "next"))
		})
	}
}

// checksWork refuses every block without work, as a ledger might whose state has the difficulty.
type checksWork struct{ expiring }

func (l checksWork) Apply(state []string, b chain.Block) ([]string, error) {
	if err := checkHeader(b.Header); err != nil {
		return nil, err
	}
	return l.expiring.Apply(state, b)
}

// metered allows three words in a block. It counts them in the state, where "|" ends a block.
type metered struct{ words }

func (l metered) Apply(state []string, b chain.Block) ([]string, error) {
	state, err := l.words.Apply(state, b)
	if err != nil {
		return nil, err
	}
	if len(state) > 3 && !slices.Contains(state[len(state)-4:], "|") {
		return nil, errors.New("the block is full")
	}
	return slices.Concat(state, []string{"|"}), nil
}

func TestWordsBeyondTheLimitOfABlockWaitForTheNext(t *testing.T) {
	simulate(t, func(ctx context.Context, s *registry.Scope) {
		var log strings.Builder
		n := must(startWith(ctx, s, store.NewMemory(), metered{}, &log))
		for i := range 10 {
			must(n.pool.Submit(ctx, fmt.Append(nil, "w", i)))
		}
		assert.NoError(t, env.Sleep(ctx, time.Minute))
		assert.Equal(t, mempool.Included, stageOf(ctx, n, "w9"))
		assert.Empty(t, log.String())
	})
}
