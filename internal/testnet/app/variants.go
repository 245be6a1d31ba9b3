package app

import "cmp"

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
	name := cmp.Or(flag, a.Defaults.Consensus)
	if e, err := a.Protocols.Lookup(name); err == nil {
		return e.Name
	}
	return name
}

// VariantHelp returns the end of the help text for the --consensus of a new stored network.
func (a *App) VariantHelp() (text string) {
	for _, e := range a.Protocols {
		if e.VariantHelp != "" {
			text += "; " + e.VariantHelp
		}
	}
	return text
}
