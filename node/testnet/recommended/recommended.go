package recommended

import (
	"cmp"
	"maps"
	"slices"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/testnet/agecipher"
	"github.com/synodkit/synod/node/testnet/bech32address"
	"github.com/synodkit/synod/node/testnet/spec"
)

const (
	initNodes = 4 // the fewest with which Tendermint survives a failure

	// With Gasper's own leak, a partition of 22 minutes and one faulty validator give two final chains.
	slowGasper = "gasper-4-4294967296"
)

// Apply returns l with the recommended defaults, and changes nothing that l refers to. It keeps every
// value that l has set, so give l its Name and Protocols first. A false field of l.Defaults counts as
// not set: to turn one off, change the result.
//
// New networks run Tendermint. If l.Protocols does not begin with the whole built-in catalog, they run
// its first entry.
func Apply[S, X any](l spec.Ledger[S, X]) spec.Ledger[S, X] {
	if l.KeyCipher == nil {
		l.KeyCipher = agecipher.Cipher{}
	}
	if l.AddressCodec == nil {
		l.AddressCodec = bech32address.Codec{}
	}
	protocols := l.Protocols
	if len(protocols) == 0 {
		protocols = builtin.Catalog()
	}
	l.Defaults = withGuards(l.Defaults)
	l.Defaults = withProtocols(l.Defaults, protocols)
	l.Defaults.ShortHelp = true
	l.Defaults.InitNodes = cmp.Or(l.Defaults.InitNodes, initNodes)
	l.Defaults.Image = cmp.Or(l.Defaults.Image, l.Name+":local")
	// Only kvledger's options are known. In another ledger, the same name may mean something else.
	if kv, ok := any(&l).(*spec.Ledger[kvledger.State, kvledger.Tx]); ok {
		setEpochs(kv, protocols)
	}
	return l
}

func withGuards(d spec.Defaults) spec.Defaults {
	d.RequireEra = true
	d.LogEra = true
	d.CheckHost = true
	d.ExclusiveSigner = true
	d.RequireWeights = true
	return d
}

func withProtocols(d spec.Defaults, protocols catalog.Catalog) spec.Defaults {
	if d.Consensus == "" {
		d.Consensus = defaultProtocol(protocols.Names())
	}
	if gasper, err := protocols.Lookup("gasper"); err == nil && gasper.Variant != nil {
		if _, ok := gasper.Variant(slowGasper); ok {
			d.Variants = withDefault(d.Variants, "gasper", slowGasper)
		}
	}
	return d
}

// defaultProtocol respects the order of a list that the author has made. A list that only extends the
// built-in one begins with round-robin leaders by accident.
func defaultProtocol(names []string) string {
	builtIn := builtin.Catalog().Names()
	if len(names) >= len(builtIn) && slices.Equal(names[:len(builtIn)], builtIn) {
		return "tendermint"
	}
	return names[0]
}

// withDefault returns a copy of m that has the key.
func withDefault(m map[string]string, key, value string) map[string]string {
	merged := map[string]string{key: value}
	maps.Copy(merged, m)
	return merged
}
