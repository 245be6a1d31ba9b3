// Package ledgers holds whole applications as their authors might write them. None has a fault.
package ledgers

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/bank"
)

// Auction has sealed bids, and its winner pays the second price.
type Auction struct {
	Seller  sign.PublicKey
	Ends    int64
	Sealed  map[sign.PublicKey][32]byte
	Offered map[sign.PublicKey]uint64
}

type Reveal struct {
	Lot    string
	Amount uint64
	Salt   []byte
}

const (
	auctions kvledger.Table[string, Auction] = "auctions"
	escrows  bank.Pool                       = "escrows"
)

func AuctionApp() kvledger.App[Reveal] {
	return kvledger.App[Reveal]{Name: "auction", Rules: 1, Tables: append(bank.Tables(), auctions), Execute: reveal, Begin: closeAuctions}
}

func refusef(format string, args ...any) error { return kvledger.Refusal(fmt.Sprintf(format, args...)) }

func emit(c *kvledger.Context, kind string, who sign.PublicKey, amount uint64) {
	c.Emit(kind, who.String(), strconv.FormatUint(amount, 10))
}

func reveal(c *kvledger.Context, x Reveal) error {
	a, ok := auctions.Get(c, x.Lot)
	if !ok {
		return refusef("there is no lot %+q", x.Lot)
	}
	if ends := time.Unix(a.Ends, 0); c.Time.After(ends) {
		return refusef("the auction has ended at %v", ends.UTC())
	}
	if sha256.Sum256(binary.BigEndian.AppendUint64(x.Salt, x.Amount)) != a.Sealed[c.Sender] {
		return kvledger.Refusal("this is not the sealed bid")
	}
	delete(a.Sealed, c.Sender)
	a.Offered[c.Sender] = x.Amount
	auctions.Set(c, x.Lot, a)
	emit(c, "reveal", c.Sender, x.Amount)
	return bank.Send(c, c.Sender, escrows.For(x.Lot), x.Amount)
}

func closeAuctions(c *kvledger.Context) error {
	for lot, a := range auctions.All(c) {
		if a.Ends > c.Time.Unix() {
			continue
		}
		if err := c.Try(func() error { return settle(c, lot, a) }); err != nil {
			c.Emit("unsettled", lot, err.Error())
		}
		auctions.Delete(c, lot)
	}
	return nil
}

func settle(c *kvledger.Context, lot string, a Auction) error {
	type offer struct {
		bidder sign.PublicKey
		amount uint64
	}
	var offers []offer
	for bidder, amount := range a.Offered {
		offers = append(offers, offer{bidder, amount})
	}
	slices.SortFunc(offers, func(a, b offer) int {
		return cmp.Or(cmp.Compare(b.amount, a.amount), bytes.Compare(a.bidder[:], b.bidder[:]))
	})
	if len(offers) < 2 {
		return refusef("%d bids are too few", len(offers))
	}
	price := offers[1].amount
	offers[0].amount -= price
	for _, o := range offers {
		if err := bank.Send(c, escrows.For(lot), o.bidder, o.amount); err != nil {
			return fmt.Errorf("refunding %v: %w", o.bidder, err)
		}
	}
	emit(c, "sold", offers[0].bidder, price)
	return bank.Send(c, escrows.For(lot), a.Seller, price)
}
