package mempool

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

const (
	linkedAccounts = "abcdefghijklmnop"
	everyAccount   = "*"
)

// linked is the parted bank where a transaction also reads the accounts that its padding names, as a
// transfer does. It is valid while the sum of their nonces and its price is even.
type linked struct{ parted }

func (linked) reads(o op) (accounts []string) {
	names := o.Pad
	if names == everyAccount {
		names = linkedAccounts
	}
	for _, name := range names {
		accounts = append(accounts, string(name))
	}
	return accounts
}

func (l linked) Traits(o op) Traits {
	if o.Pad == everyAccount {
		return Traits{}
	}
	return Traits{Parts: append([]string{o.Account}, l.reads(o)...)}
}

func (l linked) Check(s *book, o op) (*book, error) {
	sum := o.Price
	for _, account := range l.reads(o) {
		nonce, _ := s.of(account)
		sum += nonce
	}
	if sum%2 != 0 {
		return s, errFunds
	}
	return l.parted.Check(s, o)
}

// describedOnly hides that a ledger is Parted.
type describedOnly struct {
	Ledger[*book, op]
	Describer[op]
}

func TestCheckingOnlyTouchedGroupsEqualsCheckingAll(t *testing.T) {
	ctx := t.Context()
	for seed := range uint64(30) {
		random := rand.New(rand.NewPCG(seed, 0))
		account := func() string { return string(linkedAccounts[random.IntN(len(linkedAccounts))]) }
		w, cfg := pricedConfig(Limits{CountMax: 100, HistoryMax: 100})
		cfg.Ledger = describedOnly{linked{}, linked{}}
		whole, wholeSync, err := openIdle(ctx, cfg)
		require.NoError(t, err)
		cfg.Ledger = linked{}
		inParts, partsSync, err := openIdle(ctx, cfg)
		require.NoError(t, err)

		for range 20 {
			for range 3 {
				o := op{Account: account()}
				o.Nonce, _ = query(ctx, whole.Snapshot).State.of(o.Account)
				if n := random.IntN(40); n == 0 {
					o.Pad, o.Price = everyAccount, random.IntN(2)
				} else if n < 16 {
					o.Pad, o.Price = account(), random.IntN(2)
				}
				require.Equal(t, whole.Offer(ctx, o.raw()), inParts.Offer(ctx, o.raw()), "seed %d", seed)
			}
			included := op{Account: account()}
			included.Nonce, _ = w.now.Load(ctx).state.of(included.Account)
			_, err := w.grow(ctx, included.raw())
			require.NoError(t, err)
			now := w.now.Load(ctx)
			for _, sync := range []*syncer[any, any]{wholeSync, partsSync} {
				require.NoError(t, sync.follow(ctx, target[any]{now.fragment, now.state}))
			}
			want, got := query(ctx, whole.Snapshot), query(ctx, inParts.Snapshot)
			require.Equal(t, slices.Collect(want.All()), slices.Collect(got.All()), "seed %d", seed)
			require.Equal(t, want.SizeBytes, got.SizeBytes)
			require.Equal(t, noncesOf(want.State), noncesOf(got.State), "seed %d", seed)
		}
	}
}

func noncesOf(s *book) (nonces [len(linkedAccounts)]int) {
	for i, name := range linkedAccounts {
		nonces[i], _ = s.of(string(name))
	}
	return nonces
}
