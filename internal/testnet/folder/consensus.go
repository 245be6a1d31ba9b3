package folder

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/store/pebble"
)

// ChooseConsensus returns the protocol of the nodes in places, which flag must not contradict. For
// folders that have none yet it is the flag, else that of the network's other folders, else
// App.UnnamedProtocol. A network without folders is new, and gets the flag or the default.
func ChooseConsensus(ctx context.Context, a *app.App, flag string, g chain.Genesis, places ...Place) (string, error) {
	if len(places) == 0 {
		flag = a.StoredProtocol(flag)
	}
	asked, err := a.Protocol(flag, len(g.Keys))
	if err != nil {
		return "", fmt.Errorf("--consensus %w", err)
	}
	chosen := flag
	if flag != "" {
		chosen = asked.Name
	}
	for _, at := range places {
		dir := cmp.Or(at.Data, at.Home)
		name, err := consensusOf(ctx, dir, g)
		switch {
		case err != nil:
			return "", WithWayOut(err, a, at)
		case chosen == "", chosen == flag && a.IsVariant(name, flag):
			chosen = name
		case name != "" && name != chosen:
			return "", fmt.Errorf("cannot run --consensus %s where the directory runs %s (if its first start had the wrong "+
				"protocol, move db/ aside and use %s store restore): %s: %w", chosen, name, a.Name,
				StoreDir(dir), &node.IdentityError{Field: "consensus", Ours: chosen, Stored: name})
		}
	}
	if chosen == "" {
		chosen = consensusBeside(a, places[0].Home, g)
	}
	return cmp.Or(chosen, a.UnnamedProtocol), nil
}

// consensusOf also asks the store, which is the only record in a folder of an earlier release.
func consensusOf(ctx context.Context, dir string, g chain.Genesis) (string, error) {
	name, err := home.ReadConsensus(dir)
	if err != nil || name != "" {
		return name, err
	}
	if exists, err := pebble.Exists(StoreDir(dir)); err != nil || !exists {
		return "", err
	}
	err = ViewStore(env.WithoutCancel(ctx), dir, func(_ context.Context, st store.Store) (err error) {
		if name, err = node.StoredConsensus(st, g); err != nil && !errors.Is(err, store.ErrNotFound) {
			return fmt.Errorf("%s: %w", StoreDir(dir), err)
		}
		return nil
	})
	return name, err
}

// consensusBeside returns a protocol that was asked for in a neighbouring folder of the same network.
func consensusBeside(a *app.App, dir string, g chain.Genesis) string {
	for i := range g.Keys {
		other := filepath.Join(dir, "..", home.NodeName(i))
		name, _ := home.ReadConsensus(other) // another node's trouble must not stop this one
		if name == "" || name == a.UnnamedProtocol {
			continue
		}
		if theirs, err := home.ReadGenesis(other); err == nil && theirs.Hash() == g.Hash() {
			return name
		}
	}
	return ""
}
