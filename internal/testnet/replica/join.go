package replica

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p/mdns"
	"github.com/synodkit/synod/p2p/peersharing"
	"github.com/synodkit/synod/stm"
)

// These bound the search for peers in the local network.
const (
	hearFor  = 1500 * time.Millisecond // the question is asked twice
	heardMax = 8
)

// logReplay says why the node starts from the genesis. If no peer was asked, as at a network's first
// start, nothing has failed.
func (r *Replica) logReplay(ctx context.Context, asked bool, reason error) {
	level, text := slog.LevelInfo, "no state sync, replaying from the genesis"
	if asked {
		level, text = slog.LevelError, "state sync failed, replaying from the genesis"
	}
	if r.cfg.Log != nil {
		slog.New(r.log("statesync")).Log(ctx, level, text, "err", reason)
	}
}

// heard are addresses of peers in the local network, one of each, after a moment.
func (r *Replica) heard(ctx context.Context) []string {
	short, cancel := env.WithTimeout(ctx, hearFor)
	defer cancel()
	found := stm.NewVar[[]string](nil).Label("replica.heard")
	_ = mdns.Run(short, mdns.Config{ // ends with short
		Service: mdns.Service(r.genesis), Addrs: r.network.Addrs,
		Found: func(ctx context.Context, addr string) error {
			return stm.Do(ctx, func(tx *stm.Tx) error {
				all := found.Get(tx)
				same := func(a string) bool { return peersharing.PeerOf(a) == peersharing.PeerOf(addr) }
				if len(all) < heardMax && peersharing.CheckAddr(addr) == nil && !slices.ContainsFunc(all, same) {
					found.Set(tx, append(slices.Clip(all), addr))
				}
				return nil
			})
		},
	})
	return found.Load(ctx)
}
