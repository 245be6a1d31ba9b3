package app

import (
	"fmt"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/internal/testnet/home"
)

// applyDefaults checks the program's own defaults, and puts its default protocol first.
func (a *App) applyDefaults() error {
	if a.network != "" {
		if err := home.CheckName(a.network); err != nil {
			return fmt.Errorf("the ledger's Network: %w", err)
		}
	}
	if n := a.Defaults.InitNodes; n < 0 || n > home.NodesMax {
		return fmt.Errorf("the ledger's Defaults.InitNodes is %d, want 0 to %d", n, home.NodesMax)
	}
	for name, variant := range a.Defaults.Variants {
		if !a.IsVariant(variant, name) {
			return fmt.Errorf("the ledger's Defaults.Variants: %q is no variant of %q", variant, name)
		}
	}
	if a.Defaults.Consensus == "" {
		return nil
	}
	first, err := a.Protocols.Lookup(a.Defaults.Consensus)
	if err != nil {
		return fmt.Errorf("the ledger's Defaults.Consensus: %w", err)
	}
	others := a.Protocols.Where(func(e catalog.Entry) bool { return e.Name != first.Name })
	a.Protocols = append(catalog.Catalog{first}, others...)
	return nil
}
