package babe

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/store"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

// network is two validators with weights 1 and 3.
type network struct {
	*Rules
	t       testing.TB
	store   store.Store
	stake   ledger.Epoch
	signers []*Signer
}

func newNetwork(t testing.TB, p Params) *network {
	g := chain.Genesis{Network: "babe", Start: time.Unix(1e9, 0).UTC(), SlotLength: time.Second}
	keys := []sign.PrivateKey{sign.KeyFromSeed([32]byte{1}), sign.KeyFromSeed([32]byte{2})}
	for _, key := range keys {
		public := key.Public()
		g.Keys = append(g.Keys, public[:])
	}
	rules, err := New(g, p)
	require.NoError(t, err)
	n := &network{Rules: rules, t: t, store: store.NewMemory(), stake: ledger.GenesisEpoch(g)}
	n.stake.Validators[1].Weight = 3
	for _, key := range keys {
		s, err := OpenSigner(rules, key, n.store)
		require.NoError(t, err)
		n.signers = append(n.signers, s)
	}
	return n
}

func (n *network) check(parent, h *chain.Header) error {
	if err := n.CheckHeader(h); err != nil {
		return err
	}
	return n.CheckLink(parent, h, n.stake)
}

// forge returns the checked blocks of a slot.
func (n *network) forge(parent *chain.Header, slot chain.Slot) (made []*chain.Header) {
	for _, s := range n.signers {
		b, err := s.Forge(n.t.Context(), parent, slot, n.stake, func() []byte { return nil })
		require.NoError(n.t, err)
		if b.Header != nil {
			require.NoError(n.t, n.check(parent, b.Header))
			made = append(made, b.Header)
		}
	}
	return made
}

// The rows of TestCalculateThreshold in lib/babe/crypto_test.go of ChainSafe/gossamer. Only the first
// has a threshold that applies here, with the 53 bits of a float. That for c = 1 does not, since c is at
// most 0.9, and c = 0 is no error, since it selects the default. The other tests of that file need
// sr25519; TestForgedHeaders has a claim on each side of the threshold.
func TestThreshold(t *testing.T) {
	got := newNetwork(t, Params{PrimaryPerMille: 500}).lottery.Threshold(1, 3)
	require.InDelta(t, 0, int64(got.Rsh(got, 192).Uint64()-0x34d00ad6148e1800), 1<<11)
	require.EqualValues(t, 250, newNetwork(t, Params{}).params.PrimaryPerMille)
	for _, c := range []uint64{1000, 2500} {
		_, err := New(chain.Genesis{}, Params{PrimaryPerMille: c})
		require.ErrorContains(t, err, fmt.Sprintf("is %d, want 1 to 900", c))
	}
}

// The specification's Winning Threshold, 1 - (1-c)^(weight/total), in floating point as Substrate has it.
func TestThresholdAgainstTheFormula(t *testing.T) {
	for _, c := range []uint64{1, 250, 500, 900} {
		lottery := newNetwork(t, Params{PrimaryPerMille: c}).lottery
		for _, stake := range [][2]uint64{{1, 1}, {1, 2}, {2, 3}, {1, 297}, {1, 1000}, {1, 1 << 40}, {1<<60 - 1, 1 << 60}} {
			got, _ := lottery.Threshold(stake[0], stake[1]).Float64()
			want := -math.Expm1(math.Log1p(-float64(c)/1000) * float64(stake[0]) / float64(stake[1]))
			require.InEpsilon(t, want, math.Ldexp(got, -256), 1e-12, "c is %d, stake %v", c, stake)
		}
	}
}

func TestSlotsGoByStakeAndNoneIsEmpty(t *testing.T) {
	n, slots := newNetwork(t, Params{EpochSlots: 20, UpgradeSlot: 100}), long.N(200, 20_000)
	var tip *chain.Header
	counts := map[bool]map[sign.PublicKey]float64{true: {}, false: {}}
	for slot := range chain.Slot(slots) {
		made := n.forge(tip, slot+1)
		require.NotEmpty(t, made)
		for _, h := range made {
			counts[isPrimary(h)][Author(h)]++
		}
		tip = slices.MaxFunc(made, Compare)
		require.Equal(t, slices.ContainsFunc(made, isPrimary), isPrimary(tip))
	}
	for _, v := range n.stake.Validators {
		share := float64(v.Weight) / 4
		wins := 1 - math.Pow(0.75, share)
		for primary, p := range map[bool]float64{true: wins, false: share * (1 - wins)} {
			require.InDelta(t, p*float64(slots), counts[primary][v.Key], 3*math.Sqrt(p*(1-p)*float64(slots)))
		}
	}
}

func TestPrimaryBlocksOutweighLength(t *testing.T) {
	s := newNetwork(t, Params{}).signers[0]
	tip := func(blocks chain.BlockNo, primaries uint64) *chain.Header {
		return s.seal(chain.Fields{BlockNo: blocks}, digest{chainState: chainState{primaries: primaries}})
	}
	require.Positive(t, Compare(tip(2, 2), tip(9, 1)))
	require.Positive(t, Compare(tip(3, 2), tip(2, 2)))
}

// lastState builds a chain in which most blocks are primary.
func lastState(t *testing.T, slots ...chain.Slot) chainState {
	n := newNetwork(t, Params{EpochSlots: 10, PrimaryPerMille: primaryMax})
	var tip *chain.Header
	for _, slot := range slots {
		tip = slices.MaxFunc(n.forge(tip, slot), Compare)
	}
	return digestOf(tip).chainState
}

func TestAnEpochSeedsTheSecondAfterIt(t *testing.T) {
	require.Equal(t, lastState(t, 1, 10).current, lastState(t, 1, 2, 10).current)
	require.NotEqual(t, lastState(t, 1, 10, 20).current, lastState(t, 1, 2, 10, 20).current)
	require.Equal(t, lastState(t, 1, 10, 20).current, lastState(t, 1, 10, 11, 20).current)
}

// As in Substrate. Each block that counts lets its author choose between two values, by withholding it.
func TestOnlyPrimaryBlocksFeedTheRandomness(t *testing.T) {
	n, seen := newNetwork(t, Params{}), map[bool]bool{}
	var tip *chain.Header
	for slot := range chain.Slot(20) {
		before := n.stateAt(tip, slot+1).outputs
		tip = n.forge(tip, slot+1)[0]
		require.Equal(t, isPrimary(tip), digestOf(tip).outputs != before, "slot %d", slot+1)
		seen[isPrimary(tip)] = true
	}
	require.Len(t, seen, 2)
}

// In Substrate an epoch without blocks once halted the chain for good.
func TestEmptyEpochsReuseTheAnnouncedRandomness(t *testing.T) {
	require.Equal(t, lastState(t, 1, 10).next, lastState(t, 1, 10, 75, 76).current)
}

func TestForgedHeaders(t *testing.T) {
	n := newNetwork(t, Params{PrimaryPerMille: 1})
	h := n.forge(nil, 1)[0]
	at := slices.IndexFunc(n.signers, func(s *Signer) bool { return s.key.Public() == Author(h) })
	for name, c := range map[string]struct {
		want   error
		change func(*digest)
	}{
		"unchanged":        {nil, func(*digest) {}},
		"unknown kind":     {ErrProof, func(d *digest) { d.kind = 2 }},
		"chosen output":    {ErrProof, func(d *digest) { d.vrf[0]++ }},
		"other randomness": {ErrProof, func(d *digest) { d.current[0]++ }},
		"chosen future":    {ErrLink, func(d *digest) { d.next[0]++ }},
		"inflated weight":  {ErrLink, func(d *digest) { d.primaries++ }},
		"lost lottery":     {ErrNotAuthor, func(d *digest) { d.kind = primarySlot; d.chainState = n.after(d.chainState, d, 1) }},
	} {
		d := digestOf(h)
		c.change(&d)
		require.ErrorIs(t, n.check(nil, n.signers[at].seal(h.Fields(), d)), c.want, name)
	}
	other := n.signers[1-at]
	d, _ := other.claim(nil, 1, n.stake)
	require.ErrorIs(t, n.check(nil, other.seal(h.Fields(), d)), ErrNotAuthor)
	require.ErrorIs(t, n.check(nil, other.seal(h.Fields(), digestOf(h))), ErrProof)
	require.ErrorIs(t, n.check(nil, chain.NewHeader(h.Fields(), h.Proof()[1:])), ErrProof)
	require.ErrorIs(t, n.CheckLink(nil, h, ledger.Epoch{}), ErrNotAuthor)
	require.ErrorIs(t, newNetwork(t, Params{PrimaryOnly: true}).check(nil, h), ErrNotAuthor)
}

func TestNoSlotIsSignedTwice(t *testing.T) {
	n := newNetwork(t, Params{})
	require.NotEmpty(t, n.forge(nil, 5))
	for i, s := range n.signers {
		var err error
		n.signers[i], err = OpenSigner(n.Rules, s.key, n.store)
		require.NoError(t, err)
	}
	require.Empty(t, n.forge(nil, 5))
}

func TestSignerRefusesARestoredStore(t *testing.T) {
	n, restored := newNetwork(t, Params{}), store.NewMemory()
	var backup bytes.Buffer
	_, err := store.WriteCheckpoint(t.Context(), &backup, n.store)
	require.NoError(t, err)
	require.NotEmpty(t, n.forge(nil, 5), "the backup lacks this slot")
	_, err = store.Restore(t.Context(), restored, &backup)
	require.NoError(t, err)
	_, err = OpenSigner(n.Rules, n.signers[0].key, restored)
	require.ErrorIs(t, err, store.ErrRestored)
}

// isPrimary reports whether the author of a checked header has won the lottery.
func isPrimary(h *chain.Header) bool { return digestOf(h).kind == primarySlot }
