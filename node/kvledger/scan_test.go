package kvledger_test

import (
	"encoding/json"
	"iter"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/kvledgertest"
	"github.com/synodkit/synod/node/testnet/spec"
)

type offer struct {
	Market string
	Price  int64
}

const offers kvledger.Table[offer, bool] = "offers"

func keysOf[K, V any](entries iter.Seq2[K, V]) []K {
	keys := []K{}
	for key := range entries {
		keys = append(keys, key)
	}
	return keys
}

func reversed(keys []offer) []offer {
	keys = slices.Clone(keys)
	slices.Reverse(keys)
	return keys
}

// offersChain returns a table with gaps, whose index has three levels, and its keys by market.
func offersChain(t *testing.T) (*kvledgertest.Chain[op], map[string][]offer) {
	kept := map[string][]offer{}
	app := corrected(bank(nil), offers)
	app.Init = func(c *kvledger.Context, _ kvledger.Genesis) error {
		clear(kept)
		for _, market := range []string{"a", "", "a\x00", "ab", "\xff"} {
			for price := int64(-100); price < 100; price++ {
				offers.Set(c, offer{market, price}, true)
			}
		}
		for o := range offers.All(c) {
			if 0 < o.Price && o.Price < 60 {
				offers.Delete(c, o)
			} else {
				kept[o.Market] = append(kept[o.Market], o)
			}
		}
		return nil
	}
	ch := kvledgertest.New(t, app, kvledger.Genesis{})
	ch.Advance(0)
	return ch, kept
}

func TestBackwardAndPrefix(t *testing.T) {
	ch, kept := offersChain(t)
	ch.View(func(c *kvledger.Context) {
		for market, want := range kept {
			require.Equal(t, want, keysOf(offers.Prefix(c, offer{market, 7}, 1)))
			require.Equal(t, want[3:4], keysOf(offers.Prefix(c, want[3], 2)))
			for price := int64(-101); price < 110; price += 17 {
				from, to := offer{"a", -price}, offer{market, price}
				require.Equal(t, reversed(keysOf(offers.Range(c, from, to))), keysOf(offers.Backward(c, from, to)))
			}
		}
		require.Equal(t, keysOf(offers.All(c)), keysOf(offers.Prefix(c, offer{}, 0)))
	})
	err := ch.State().View(func(c *kvledger.Context) error { keysOf(offers.Prefix(c, offer{}, 3)); return nil })
	require.ErrorContains(t, err, "3 fields, want 0 to 2")
}

func TestListingsBackwardAndByPrefix(t *testing.T) {
	ch, kept := offersChain(t)
	l := bank(nil).Spec(offers)
	for query, want := range map[string][]offer{
		`offers@prefix1/{"Market":"a"}`:           kept["a"],
		`offers@prefix1@back/{"Market":"a"}`:      reversed(kept["a"]),
		`offers@back:{"Market":"a","Price":-100}`: reversed(slices.Concat(kept[""], kept["a"][:1])),
		`offers@back`: reversed(view(ch.State(), func(c *kvledger.Context) []offer { return keysOf(offers.All(c)) })),
	} {
		for query != "" {
			text, _, err := l.VerifyQuery(ch.Genesis(), ch.Block(), query, must(l.ProveQuery(ch.State(), query)))
			require.NoError(t, err)
			var page struct {
				Entries []struct{ Key string }
				Next    string
			}
			require.NoError(t, json.Unmarshal([]byte(text), &page))
			for i, e := range page.Entries {
				require.Equal(t, string(must(json.Marshal(want[i]))), e.Key, query)
			}
			want = want[len(page.Entries):]
			query = page.Next
		}
		require.Empty(t, want)
	}
	for _, query := range []string{"offers@up", "offers@prefix1", "offers@prefix0/{}", "offers@prefix3/{}", "offers@1/{}"} {
		_, _, err := l.Query(ch.State(), query)
		require.ErrorIs(t, err, spec.ErrQuery, query)
	}
}
