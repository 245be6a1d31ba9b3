package app

import (
	"maps"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/node/testnet/spec"
)

// ActionsOf returns the actions of a version, or the newest if the program has no such earlier version.
func (a *App) ActionsOf(version uint32) []spec.Action {
	if actions, ok := a.Earlier[version]; ok {
		return actions
	}
	return a.Actions
}

// InForce returns the action of the same name in the version that a node runs, or else the given one.
func (a *App) InForce(action spec.Action, l Ledger) spec.Action {
	if l.Schema == nil {
		return action
	}
	return a.inVersion(action, l.Version)
}

// Offline returns the action of the same name that a command signs with if it cannot ask a node.
func (a *App) Offline(action spec.Action, g chain.Genesis) spec.Action {
	if a.GenesisVersion == nil {
		return action
	}
	return a.inVersion(action, a.GenesisVersion(g))
}

func (a *App) inVersion(action spec.Action, version uint32) spec.Action {
	for _, earlier := range a.Earlier[version] {
		if earlier.Name == action.Name {
			return earlier
		}
	}
	return action
}

// EarlierActions returns the actions of all earlier versions that can be commands, newest first.
func (a *App) EarlierActions() (all []spec.Action) {
	for _, version := range slices.Backward(slices.Sorted(maps.Keys(a.Earlier))) {
		if checkActions(a.Earlier[version]) == nil {
			all = append(all, a.Earlier[version]...)
		}
	}
	return all
}
