package kvledger

import (
	"bytes"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strings"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/spendable"
	"github.com/synodkit/synod/node/testnet/spec"
)

// report tells the user of a command what App.Init has read from a file.
func (a Allocations) report(s spec.Setup) {
	if s.Inform != nil {
		s.Inform(a.summary())
	}
	if s.Warn == nil {
		return
	}
	var holders []sign.PublicKey
	for _, b := range a.Balances {
		holders = append(holders, b.Holder)
	}
	warnOfUnspendable(s.Warn, "holders", holders)
	owners := slices.SortedFunc(maps.Values(a.owners), func(x, y sign.PublicKey) int { return bytes.Compare(x[:], y[:]) })
	warnOfUnspendable(s.Warn, "owners of validators", slices.Compact(owners))
}

func (a Allocations) summary() string {
	var total, amount big.Int
	for _, b := range a.Balances {
		total.Add(&total, amount.SetUint64(b.Amount))
	}
	line := fmt.Sprintf("holders %d, total %v", len(a.Balances), &total)
	if len(a.ignored) > 0 {
		line += ", ignored columns " + strings.Join(a.ignored, ", ")
	}
	return line
}

func warnOfUnspendable(warn func(string), role string, keys []sign.PublicKey) {
	all := len(keys)
	keys = slices.DeleteFunc(keys, func(key sign.PublicKey) bool { return spendable.Is(key) })
	if len(keys) > 0 {
		warn(fmt.Sprintf("nobody can spend from %d of the %d %s, such as %v, which is no usable Ed25519 public key: "+
			"only half of all wrong values can be detected, so check for typing mistakes and for addresses of another chain", len(keys), all, role, keys[0]))
	}
}
