package app

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/node/testnet/spec"
)

// applyDefaults checks and completes the program's own defaults, and puts its default protocol first.
func (a *App) applyDefaults() error {
	if a.network != "" {
		if err := home.CheckName(a.network); err != nil {
			return fmt.Errorf("the ledger's Network: %w", err)
		}
	}
	if n := a.Defaults.InitNodes; n < 0 || n > home.NodesMax {
		return fmt.Errorf("the ledger's Defaults.InitNodes is %d, want 0 to %d", n, home.NodesMax)
	}
	a.UnnamedProtocol = cmp.Or(a.Defaults.Consensus, a.Protocols[0].Name)
	a.Defaults.Consensus = cmp.Or(a.Defaults.Consensus, defaultProtocol(a.Protocols.Names()))
	a.Defaults.Image = cmp.Or(a.Defaults.Image, a.Name+":local")
	first, err := a.Protocols.Lookup(a.Defaults.Consensus)
	if err != nil {
		return fmt.Errorf("the ledger's Defaults.Consensus: %w", err)
	}
	others := a.Protocols.Where(func(e catalog.Entry) bool { return e.Name != first.Name })
	a.Protocols = append(catalog.Catalog{first}, others...)
	return nil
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

// optionDefaults returns the values that replace the defaults of the ledger's options under a protocol.
func (a *App) optionDefaults(protocol string) spec.Args {
	values := spec.Args{}
	if e, err := a.Protocols.Lookup(protocol); err == nil && takesLotteryDefaults(e) { // the caller reports an unknown one
		for _, f := range a.Options {
			if f.LotteryDefault != "" {
				values[f.Name] = f.LotteryDefault
			}
		}
	}
	maps.Copy(values, a.Defaults.ProtocolOptions[protocol])
	return values
}

// takesLotteryDefaults reports whether spec.Field.LotteryDefault applies.
func takesLotteryDefaults(e catalog.Entry) bool {
	if _, err := builtin.Catalog().Lookup(e.Name); err == nil { // it also finds variants
		return e.Name == "praos" || e.Name == "grandpa-praos"
	}
	return e.Traits.Forks || e.Traits.Gadget
}
