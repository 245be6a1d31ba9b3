package order

import (
	"maps"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/internal/signing"
	"github.com/synodkit/synod/p2p/facts"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// fourOf is the company of a, among a, b, c and d.
func fourOf(t *testing.T) company {
	var members []consensus.Member
	for _, id := range []consensus.ID{"a", "b", "c", "d"} {
		members = append(members, consensus.Member{ID: id, Weight: 1})
	}
	set, err := consensus.NewSet(members...)
	require.NoError(t, err)
	return newCompany(set, "a", func(*stm.Tx, consensus.ID) bool { return false })
}

// TestNear: what others tell of a member counts while there is no session with it.
func TestNear(t *testing.T) {
	c, ctx := fourOf(t), t.Context()
	tell := func() (d time.Duration) {
		require.NoError(t, stm.Do(ctx, func(tx *stm.Tx) error {
			c.note(tx, []facts.Read[tendermint.Message]{{Value: tendermint.Message{Author: 1}}}, 7)
			d = c.patience(tx, 7)
			return nil
		}))
		return d
	}
	first, second := c.meet(ctx, "b"), c.meet(ctx, "b")
	require.Equal(t, lateMax, tell())
	first()
	require.Equal(t, lateMax, tell(), "one session is left")
	second()
	require.Zero(t, tell())
	defer c.meet(ctx, "b")()
	require.Equal(t, lateMax, tell())
}

// TestLiesAboutCompany has a peer repeat what nobody has said: of members that do not exist, and of heights far away.
func TestLiesAboutCompany(t *testing.T) {
	c := fourOf(t)
	var lies []facts.Read[tendermint.Message]
	for who := range 100 {
		lies = append(lies, facts.Read[tendermint.Message]{Value: tendermint.Message{Author: who, Height: 1 << 60}})
	}
	require.NoError(t, stm.Do(t.Context(), func(tx *stm.Tx) error {
		c.note(tx, lies, 7)
		require.Equal(t, map[int]tendermint.Height{1: 7, 2: 7, 3: 7}, maps.Collect(c.far.Get(tx).All()))
		require.Zero(t, c.patience(tx, 7+farFor-1))
		require.Equal(t, lateMax, c.patience(tx, 7+farFor), "nobody has told of them for long")
		return nil
	}))
}

// TestNoKey: who is named by what is no key has signed nothing, although anybody can make a signature that is valid for the key of zeros.
func TestNoKey(t *testing.T) {
	d := sign.Domain{Kind: "tendermint", Version: 1}
	forged := append([]byte{1}, make([]byte, sign.SignatureBytes-1)...)
	require.NoError(t, d.Verify(sign.PublicKey{}, nil, forged))
	require.Equal(t, []int{0, 1}, signing.Verifier(d)([]consensus.Claim{{Author: "short", Signature: forged}, {Author: "short"}}))
}

// TestOwnNumber: a member knows itself by the number that its messages bear, whatever the order of the genesis.
func TestOwnNumber(t *testing.T) {
	var g chain.Genesis
	var members []consensus.Member
	for i := range byte(4) {
		public := sign.KeyFromSeed([32]byte{i}).Public()
		g.Keys, members = append(g.Keys, public[:]), append(members, consensus.Member{ID: consensus.ID(public[:]), Weight: 1})
	}
	set, err := consensus.NewSet(members...)
	require.NoError(t, err)
	for i := range byte(4) {
		o, err := Tendermint(Config{Genesis: g, Key: sign.KeyFromSeed([32]byte{i}), Store: store.NewMemory()})
		require.NoError(t, err)
		want, _ := set.Index(members[i].ID)
		near := o.(*agreement).company.near.Load(t.Context())
		require.Equal(t, map[int]int{want: 1}, maps.Collect(near.All()))
	}
}
