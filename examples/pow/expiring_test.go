package main

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/synodkit/synod/chain"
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
