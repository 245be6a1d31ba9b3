package coin

import (
	"bytes"
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/store"
)

var _ interface {
	ledger.Rooted[State]
	ledger.Staked[State]
	ledger.Slashing
	mempool.Sequencer[Transfer]
} = Ledger{}

// stakingChain has epochs of 10 slots and the validators 0 and 1, with a stake of 1000 each.
type stakingChain struct {
	Ledger
	t    testing.TB
	s    State
	last chain.Block
}

func stakingGenesis(t testing.TB, p Staking, funds ...uint64) chain.Genesis {
	g := genesisOf(t, funds...)
	as, err := DecodeAllocations(g.Ledger)
	require.NoError(t, err)
	g.Ledger, err = EncodeGenesis(p, as)
	require.NoError(t, err)
	return g
}

func openChain(t testing.TB, st store.Store, funds ...uint64) *stakingChain {
	l, s, err := OpenLedger(t.Context(), stakingGenesis(t, Staking{EpochSlots: 10}, funds...), st)
	require.NoError(t, err)
	l.SetEvidenceVerifier(func(e ledger.Evidence) error {
		if bytes.Equal(e.First, e.Second) {
			return ledger.ErrEvidence
		}
		return nil
	})
	return &stakingChain{Ledger: l, t: t, s: s}
}

func (c *stakingChain) stake(kind Kind, key int, amount uint64) Transfer {
	return Sign(keyOf(key), c.genesis, Transfer{Kind: kind, Amount: amount, Fee: 1, Nonce: c.s.Account(addressOf(key)).Next})
}

func evidenceOf(key int) Transfer {
	return Transfer{Evidence: &ledger.Evidence{Offender: keyOf(key).Public(), First: make([]byte, 200), Second: []byte{1}}}
}

// forge applies a block that must hold all of ts, and checks that no coin appears or vanishes.
func (c *stakingChain) forge(slot chain.Slot, ts ...Transfer) {
	c.t.Helper()
	c.last = blockOf(c.t, slot, c.Body(c.s, slot, ts))
	raws, err := c.Transactions(c.last)
	require.NoError(c.t, err)
	require.Len(c.t, raws, len(ts))
	for i, raw := range raws {
		parsed, err := c.Parse(raw)
		require.NoError(c.t, err)
		require.Equal(c.t, ts[i], parsed)
	}
	predicted, _ := c.EpochAt(c.s, slot)
	c.s, err = c.Apply(c.s, c.last)
	require.NoError(c.t, err)
	require.Equal(c.t, predicted, c.s.tree.book.current)
	total := sum(c.s)
	for _, x := range c.s.Stakes() {
		total += x.Bonded + x.Unbonding
	}
	require.Equal(c.t, c.s.Supply(), total)
}

func (c *stakingChain) refuses(t Transfer, kind error, text string) {
	c.t.Helper()
	after, err := c.Check(c.s, t)
	require.ErrorIs(c.t, err, ErrTransfer)
	require.ErrorIs(c.t, err, kind)
	require.ErrorContains(c.t, err, text)
	require.True(c.t, after == c.s)
	_, err = c.Apply(c.s, blockOf(c.t, 0, rawBody(c.s.Root(), t)))
	require.ErrorIs(c.t, err, kind)
}

func (c *stakingChain) weights(slot chain.Slot) (out [3]uint64) {
	e, _ := c.EpochAt(c.s, slot)
	for i := range out {
		out[i] = e.WeightOf(keyOf(i).Public())
	}
	return out
}

func TestBondAndUnbond(t *testing.T) {
	c := openChain(t, store.NewMemory(), 1, 0, 501)
	c.forge(9, c.stake(Bond, 2, 500), c.stake(Unbond, 0, 1000))
	require.Equal(t, [3]uint64{1, 1, 0}, c.weights(9))
	require.Equal(t, [3]uint64{1000, 1000, 0}, c.weights(19))
	require.Equal(t, [3]uint64{0, 1000, 500}, c.weights(20))
	_, settled := c.EpochAt(c.s, 20)
	require.False(t, settled)
	before := c.s.Account(addressOf(0)).Balance
	for _, slot := range []chain.Slot{10, 20, 500, 509} { // a halt does not shorten the unbonding
		c.forge(slot)
		require.Equal(t, before, c.s.Account(addressOf(0)).Balance)
	}
	c.forge(510)
	require.Equal(t, before+1000, c.s.Account(addressOf(0)).Balance)
	require.Len(t, c.s.Stakes(), 2)
}

func TestSlashing(t *testing.T) {
	c := openChain(t, store.NewMemory(), 500, 500)
	forged := evidenceOf(0)
	forged.Evidence.Second = forged.Evidence.First
	_, err := c.Parse(c.EvidenceTransaction(*forged.Evidence))
	require.ErrorIs(t, err, ledger.ErrEvidence)
	_, err = c.Apply(c.s, blockOf(t, 1, c.Body(c.s, 1, []Transfer{forged})))
	require.ErrorIs(t, err, ledger.ErrEvidence)

	c.forge(1, c.stake(Unbond, 0, 600))
	c.forge(2, evidenceOf(0))
	require.Equal(t, Stake{Key: keyOf(0).Public(), Unbonding: 900, EpochsLeft: 4, Slashed: true}, c.s.Stakes()[0])
	require.EqualValues(t, 2900, c.s.Supply())
	require.Equal(t, [3]uint64{0, 1000}, c.weights(20))
	c.refuses(evidenceOf(0), ErrStake, "already slashed")
	c.refuses(evidenceOf(1), ledger.ErrValidators, "empty")
	before := c.s.Account(addressOf(0)).Balance
	for nonce := range uint64(40) {
		c.forge(chain.Slot(3+nonce), c.pay(1, 1, 1, nonce))
		c.refuses(c.stake(Bond, 0, 100), ErrStake, "cannot bond again")
	}
	require.Equal(t, before+900, c.s.Account(addressOf(0)).Balance, "and no fees")
	c.refuses(evidenceOf(0), ErrStake, "no stake")
}

func TestInvalidChangesOfStake(t *testing.T) {
	c := openChain(t, store.NewMemory(), 10, 10, 1<<63)
	c.refuses(c.stake(Bond, 2, 99), ErrStake, "the minimum is 100")
	c.refuses(c.stake(Bond, 2, ledger.WeightMax), ledger.ErrValidators, "overflows")
	c.refuses(c.stake(Bond, 0, 10), ErrTransfer, "need 11")
	c.refuses(c.stake(Unbond, 0, 1001), ErrStake, "it has 1000 bonded")
	c.refuses(c.stake(Unbond, 0, 950), ErrStake, "would keep 50")
	c.forge(1, c.stake(Unbond, 0, 1000), c.stake(Bond, 1, 5))
	require.Equal(t, [3]uint64{0, 1005}, c.weights(20))
	c.refuses(c.stake(Unbond, 1, 1005), ledger.ErrValidators, "empty")

	flipped := c.stake(Bond, 2, 100)
	flipped.Kind = Unbond
	_, err := c.Parse(flipped.Bytes())
	require.ErrorAs(t, err, new(*SignatureError))
	_, err = c.Parse(Sign(keyOf(2), c.genesis, Transfer{Kind: Bond, To: addressOf(1), Amount: 100, Fee: 1}).Bytes())
	require.ErrorAs(t, err, new(*MalformedError))

	for i := len(c.s.Stakes()); i < StakesMax; i++ {
		c.s, err = c.staking.bond(c.s, keyOf(i+1).Public(), 1<<48)
		require.NoError(t, err)
	}
	c.s, err = c.beginBlock(c.s, 100).seal()
	require.NoError(t, err, "the largest book fits into the tree")
	c.refuses(c.stake(Bond, 2, 100), ErrStake, "limit of 1024")
}

func TestFeesFollowWeight(t *testing.T) {
	c := openChain(t, store.NewMemory(), 2001, 0, 1000)
	c.forge(1, c.stake(Bond, 0, 2000))
	for nonce := range uint64(400) {
		c.forge(chain.Slot(20+nonce), c.pay(2, 2, 1, nonce))
	}
	require.InDelta(t, 300, c.s.Account(addressOf(0)).Balance, 30)
	require.InDelta(t, 100, c.s.Account(addressOf(1)).Balance, 30)
}

func TestInvalidStakingGenesis(t *testing.T) {
	for text, p := range map[string]Staking{"SlashPercent 101": {SlashPercent: 101}, "below StakeMin": {GenesisStake: 5}} {
		_, err := EncodeGenesis(p, nil)
		require.ErrorContains(t, err, text)
	}
	cut := stakingGenesis(t, Staking{})
	cut.Ledger = cut.Ledger[:len(stakingTag)+1]
	for text, g := range map[string]chain.Genesis{
		"overflows":  stakingGenesis(t, Staking{GenesisStake: ledger.WeightMax}),
		"64 bits":    stakingGenesis(t, Staking{}, math.MaxUint64),
		"EpochSlots": cut,
	} {
		_, _, err := NewLedger(g)
		require.ErrorIs(t, err, chain.ErrGenesis)
		require.ErrorContains(t, err, text)
	}
}

func TestChainWithoutStaking(t *testing.T) {
	g := genesisOf(t, 1000)
	l, s, err := OpenLedger(t.Context(), g, nil)
	require.NoError(t, err)
	require.Nil(t, l.States())
	require.Nil(t, l.EvidenceTransaction(*evidenceOf(0).Evidence))
	e, _ := l.EpochAt(s, 1e9)
	require.Equal(t, ledger.GenesisEpoch(g), e)
	_, err = s.ProveAccount(addressOf(0))
	require.ErrorIs(t, err, ErrNoStaking)
	for _, x := range []Transfer{evidenceOf(0), Sign(keyOf(0), l.genesis, Transfer{Kind: Bond, Amount: 100, Fee: 1})} {
		_, err = l.Parse(x.Bytes())
		require.ErrorAs(t, err, new(*MalformedError))
		if x.Kind == Bond {
			require.ErrorContains(t, err, "the genesis has no staking")
		}
		_, err = l.Check(s, x)
		require.ErrorIs(t, err, ErrNoStaking)
		_, err = l.Apply(s, blockOf(t, 1, rawBody(s.Root(), x)))
		require.ErrorIs(t, err, ErrBlock)
	}
	var roots *ledger.RootError
	_, err = l.Apply(s, blockOf(t, 1, rawBody(chain.Hash{1})))
	require.ErrorAs(t, err, &roots)
	require.Equal(t, &ledger.RootError{Block: chain.Hash{1}, Local: s.Root()}, roots)
	require.IsType(t, &RootError{}, err.(*BodyError).Err)
}

func TestWhichNoncesAreQueued(t *testing.T) {
	l, s := ledgerOf(t, 10)
	_, err := l.Check(s, l.pay(0, 1, 9, 1))
	require.NotErrorIs(t, err, mempool.ErrEarly)
	l = l.WithNonceQueue()
	_, err = l.Check(s, l.pay(0, 1, 9, NonceGapMax))
	require.ErrorIs(t, err, mempool.ErrEarly)
	for _, x := range []Transfer{l.pay(0, 1, 9, NonceGapMax+1), l.pay(0, 1, 10, 1)} {
		_, err = l.Check(s, x)
		require.ErrorIs(t, err, ErrTransfer)
		require.NotErrorIs(t, err, mempool.ErrEarly)
	}
}

func FuzzParseTransaction(f *testing.F) {
	f.Add(evidenceOf(0).Bytes())
	f.Add(Sign(keyOf(0), chain.Hash{}, Transfer{Kind: Bond, Amount: 1, Fee: 1}).Bytes())
	f.Fuzz(func(t *testing.T, raw []byte) {
		if x, err := ParseTransaction(raw); err == nil {
			require.Equal(t, raw, x.Bytes())
		}
	})
}
