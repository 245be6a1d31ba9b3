package execution

import (
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chain/sign"
)

func firstBlock(slot chain.Slot, body string, proof []byte) chain.Block {
	fields := chain.Fields{Slot: slot, BlockNo: 1, BodyHash: chain.HashOf([]byte(body)), BodySize: uint32(len(body))}
	return chain.Block{Header: chain.NewHeader(fields, proof), Body: []byte(body)}
}

// bodyRoots has each block commit to the state that equals its body.
type bodyRoots struct{}

func (bodyRoots) BlockRoot(b chain.Block) (chain.Hash, bool) { return chain.HashOf(b.Body), true }
func (bodyRoots) StateRoot(s any) chain.Hash                 { return chain.HashOf([]byte(s.(string))) }

// ownRoots compares the roots by itself, and knows no heights.
type ownRoots struct{ Ledger }

func (ownRoots) Apply(s any, b chain.Block) (any, error) {
	return s, &ledger.RootError{Block: chain.HashOf(b.Body), Local: chain.HashOf([]byte("other a"))}
}

func TestStateMustHaveTheRootOfItsBlock(t *testing.T) {
	x := New(&letters{}, Extensions{Rooted: bodyRoots{}}, ledger.Epoch{})
	b := firstBlock(1, "a", nil)
	want := &ledger.RootError{Height: 1, Block: chain.HashOf(b.Body), Local: chain.HashOf([]byte("other a"))}
	decode := x.Checked(func(r io.Reader, _ chain.Block) (any, error) {
		raw, err := io.ReadAll(r)
		return string(raw), err
	})
	_, err := x.Apply("", b)
	require.NoError(t, err)
	_, err = decode(strings.NewReader("a"), b)
	require.NoError(t, err)

	_, applied := x.Apply("other ", b)
	_, decoded := decode(strings.NewReader("other a"), b)
	_, compared := New(ownRoots{}, Extensions{}, ledger.Epoch{}).Apply("other ", b)
	for _, err := range []error{applied, decoded, compared} {
		var got *ledger.RootError
		require.ErrorAs(t, err, &got)
		require.Equal(t, want, got)
	}
}

// letterStake has one validator, whose weight grows with each letter in the state.
type letterStake struct{}

func (letterStake) EpochAt(s any, _ chain.Slot) (ledger.Epoch, bool) {
	key := sign.KeyFromSeed([32]byte{1}).Public()
	return ledger.Epoch{Validators: []ledger.Validator{{Key: key, Weight: 1 + uint64(len(s.(string)))}}}, true
}

func TestHeaderAnnouncesExactlyTheChangeOfValidators(t *testing.T) {
	add := func(ext Extensions, b chain.Block) error {
		_, err := New(&letters{}, ext, ledger.Epoch{}).Add(Executed{State: ""}, b)
		return err
	}
	staked := Extensions{Staked: letterStake{}}
	next, _ := letterStake{}.EpochAt("a", 1)
	digest := next.SetHash()
	require.NoError(t, add(staked, firstBlock(1, "", nil)))
	require.NoError(t, add(staked, firstBlock(1, "a", digest[:])))
	require.ErrorIs(t, add(staked, firstBlock(1, "a", nil)), ledger.ErrValidators)
	require.ErrorIs(t, add(staked, firstBlock(1, "", digest[:])), ledger.ErrValidators)
	require.ErrorIs(t, add(staked, firstBlock(1, "ab", digest[:])), ledger.ErrValidators)

	const malformed = "slot 0, or a proof that no order makes"
	require.ErrorContains(t, add(staked, firstBlock(0, "", nil)), malformed)
	require.ErrorContains(t, add(staked, firstBlock(1, "a", digest[1:])), malformed)
	require.ErrorContains(t, add(Extensions{}, firstBlock(1, "a", digest[:])), malformed)
}

func TestNoBlockIsExecutedAfterTheHalt(t *testing.T) {
	x := New(&letters{}, Extensions{}, ledger.Epoch{})
	x.HaltAt = 1
	last, err := x.Add(Executed{State: ""}, firstBlock(1, "a", nil))
	require.NoError(t, err)
	require.ErrorIs(t, build(x, last, "b").Err, ledger.ErrHalt)
}
