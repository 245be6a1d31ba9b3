package execution

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/registry/registrytest"
)

// letters is a ledger whose state is the concatenation of its one-letter transactions. Check accepts
// all of them, but Apply refuses a block with an x and fails locally on one with an exclamation mark.
type letters struct {
	Ledger
	applied int
}

func (*letters) Parse(raw []byte) (any, error) {
	if len(raw) != 1 {
		return nil, errors.New("not one letter")
	}
	return string(raw), nil
}

func (*letters) Check(s, x any) (any, error) { return s.(string) + x.(string), nil }

func (*letters) Body(_ any, _ chain.Slot, txs []any) []byte { return fmt.Append(nil, txs...) }

func (l *letters) Apply(s any, b chain.Block) (any, error) {
	l.applied++
	switch {
	case bytes.ContainsRune(b.Body, '!'):
		return nil, ledger.ErrLocal
	case bytes.ContainsRune(b.Body, 'x'):
		return nil, errors.New("an x")
	}
	return s.(string) + string(b.Body), nil
}

func build(x *Executor, on Executed, txs string) Draft {
	b := &Builder{Executor: x, On: on, Slot: on.Tip.Point.Slot + 1}
	return b.BuildFrom(b.Admissible(bytes.Fields([]byte(txs))))
}

func TestBuildLeavesOutWhatNoBlockCanHold(t *testing.T) {
	d := build(New(&letters{}, Extensions{}, ledger.Epoch{}), Executed{State: ""}, "a malformed x a b")
	require.Equal(t, "ab", string(d.Block.Body))
	require.Len(t, d.Rejected, 1)
	require.Equal(t, chain.HashOf([]byte("x")), d.Rejected[0].ID)
}

func TestALocalFailureRejectsNothing(t *testing.T) {
	d := build(New(&letters{}, Extensions{}, ledger.Epoch{}), Executed{State: ""}, "a ! x")
	require.ErrorIs(t, d.Err, ledger.ErrLocal)
	require.Empty(t, d.Rejected)
}

func TestADecisionKeepsOnlyTheStatesOfItsDescendants(t *testing.T) {
	l := &letters{}
	x := New(l, Extensions{}, ledger.Epoch{})
	add := func(parent Executed, txs string) Executed {
		child, err := x.Add(parent, build(x, parent, txs).Block)
		require.NoError(t, err)
		return child
	}
	a, b := add(Executed{State: ""}, "a"), add(Executed{State: ""}, "b")
	ac, bd := add(a, "c"), add(b, "d")
	x.Pending.Decided(a.Tip)
	for _, gone := range []Executed{a, b, bd} {
		_, held := x.Pending.Get(gone.Tip.Point.Hash)
		require.False(t, held, gone.State)
	}

	l.applied = 0
	state, err := x.Apply(a.State, ac.Block)
	require.NoError(t, err)
	require.Equal(t, "ac", state)
	require.Zero(t, l.applied, "an added block is not executed again")
}

func TestOversizedBodyMakesNoBlock(t *testing.T) {
	b := &Builder{Executor: New(&letters{}, Extensions{}, ledger.Epoch{}), On: Executed{State: ""}, Slot: 1}
	body := strings.Repeat("a", chain.BodyBytesMax)
	_, err := b.Try(mempool.Entry[any]{X: body})
	require.NoError(t, err)
	_, err = b.Try(mempool.Entry[any]{X: body + "a"})
	require.ErrorIs(t, err, chain.ErrTooLong)
}

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

// counting accepts every transaction, and counts those that it parses.
type counting struct {
	letters
	parsed int
}

func (l *counting) Parse(raw []byte) (any, error) { l.parsed++; return string(raw), nil }

func TestABacklogIsParsedOnlyUntilTheBlockIsFull(t *testing.T) {
	l := new(counting)
	b := &Builder{Executor: New(l, Extensions{}, ledger.Epoch{}), On: Executed{State: ""}, BodyBytesMax: 40}
	b.Select = func(*Builder, []mempool.Entry[any]) [][]byte { panic("the choice is made once") }
	for i := range 1000 {
		b.chosen = append(b.chosen, fmt.Appendf(nil, "%04d", i))
	}
	require.Len(t, b.Candidates(), 10)
	require.Equal(t, 11, l.parsed)
	require.Len(t, b.Best(4000), 1000)
}
