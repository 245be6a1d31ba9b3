package app

import (
	"cmp"
	"fmt"
)

// IsVariant reports whether a name stands for a protocol with other parameters.
func (a *App) IsVariant(name, protocol string) bool {
	e, err := a.Protocols.Lookup(protocol)
	if err != nil || e.Variant == nil {
		return false
	}
	_, ok := e.Variant(name)
	return ok
}

// StoredProtocol returns the name that a new stored network records for a value of --consensus. An
// unknown one is returned as it is.
func (a *App) StoredProtocol(flag string) string {
	name := cmp.Or(a.Defaults.Variants[cmp.Or(flag, a.Protocols[0].Name)], flag)
	if e, err := a.Protocols.Lookup(name); err == nil {
		return e.Name
	}
	return name
}

// VariantWarning returns what to tell the operator of a stored network with this protocol, or "".
func (a *App) VariantWarning(protocol string) string {
	variant := a.Defaults.Variants[protocol]
	if variant == "" {
		return ""
	}
	e, _ := a.Protocols.Lookup(protocol) // applyDefaults has found it
	return fmt.Sprintf("this network keeps the parameters of %s, and new ones get the safer %s (%s); to change, relaunch it with store export",
		protocol, variant, e.VariantHelp)
}

// VariantHelp returns the end of the help text for the --consensus of a new stored network.
func (a *App) VariantHelp() (text string) {
	for _, e := range a.Protocols {
		if e.VariantHelp != "" {
			text += "; " + e.VariantHelp
		}
		if variant := a.Defaults.Variants[e.Name]; variant != "" {
			text += fmt.Sprintf("; %s stands for %s", e.Name, variant)
		}
	}
	return text
}
