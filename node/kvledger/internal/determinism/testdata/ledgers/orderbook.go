package ledgers

import (
	"cmp"
	"regexp"
	"slices"
	"sort"
	"strconv"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/kvledger"
)

// Order buys from the offers of a market, by price and then by age.
type Order struct {
	Market      string
	Price, Size uint64
	Owner       sign.PublicKey
}

type book struct{ Offers []Order }

const books kvledger.Table[string, book] = "books"

var (
	symbol    = regexp.MustCompile(`^[A-Z]{3,5}$`)
	fillKinds = map[bool]string{true: "fill", false: "partial fill"}
)

func OrderBookApp() kvledger.App[Order] {
	return kvledger.App[Order]{Name: "book", Rules: 1, Tables: []kvledger.Queryable{books}, Execute: buy}
}

func buy(c *kvledger.Context, x Order) error {
	if !symbol.MatchString(x.Market) {
		return refusef("the market %+q does not match %v", x.Market, symbol)
	}
	b, _ := books.Get(c, x.Market)
	b.match(c, &x)
	books.Set(c, x.Market, b)
	for _, l := range b.depth() {
		c.Emit("depth", strconv.FormatUint(l.price, 10), strconv.FormatUint(l.size, 10))
	}
	return nil
}

func (b *book) match(c *kvledger.Context, x *Order) {
	slices.SortStableFunc(b.Offers, func(a, b Order) int { return cmp.Compare(a.Price, b.Price) })
	for i := range b.Offers {
		offer := &b.Offers[i]
		if n := min(offer.Size, x.Size); offer.Price <= x.Price && n > 0 {
			offer.Size -= n
			x.Size -= n
			emit(c, fillKinds[offer.Size == 0], offer.Owner, n)
		}
	}
	b.Offers = slices.DeleteFunc(b.Offers, func(o Order) bool { return o.Size == 0 })
}

type level struct{ price, size uint64 }

func (b *book) depth() []level {
	sizes := map[uint64]uint64{}
	for _, o := range b.Offers {
		sizes[o.Price] += o.Size
	}
	levels := make([]level, 0, len(sizes))
	for price, size := range sizes {
		levels = append(levels, level{price: price, size: size})
	}
	sort.Slice(levels, func(i, j int) bool { return levels[i].price < levels[j].price })
	return levels
}
