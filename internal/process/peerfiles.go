package process

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/guards"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

const (
	originsFile = "peers.origins"
	originsMax  = 4096
	expectFor   = time.Hour   // after a start; a peer that is still needed has usually returned by then
	savePause   = time.Second // between two writes of one file
)

// AddressFile is the path of a file with one address on each line. Addresses are only hints, so a file
// that cannot be read counts as empty, and a write that fails only warns. They are not in the store,
// because operators pass its checkpoints to each other.
type AddressFile string

// Load returns the first addresses of the file, up to limit.
func (f AddressFile) Load(ctx context.Context, limit int) []string {
	text, _ := filesOf(ctx).read(string(f))
	addresses := strings.Fields(string(text))
	return addresses[:min(len(addresses), limit)]
}

// Save replaces the file and then pauses, so that peers cannot keep the disk busy. It fails only if ctx ends.
func (f AddressFile) Save(ctx context.Context, addresses []string, warn func(error)) error {
	if err := filesOf(ctx).replace(string(f), []byte(strings.Join(addresses, "\n")+"\n")); err != nil {
		warn(fmt.Errorf("a restart will forget the addresses of new peers: %w", err))
	}
	return env.Sleep(ctx, savePause)
}

// KeepOrigins carries a network's reserved places over restarts, by a file in dir. It runs until ctx
// ends, or returns nil at once if the network reserves nothing.
func KeepOrigins(ctx context.Context, dir string, network p2p.Network, warn func(error)) error {
	places := guards.Of(network).Places()
	if places == nil {
		return nil
	}
	file := AddressFile(filepath.Join(dir, originsFile))
	saved := file.Load(ctx, originsMax)
	if len(saved) == 0 {
		return saveNewOrigins(ctx, file, places, nil, warn)
	}
	places.Expect(saved)
	expecting, cancel := env.WithTimeout(ctx, expectFor)
	defer cancel()
	_ = saveNewOrigins(expecting, file, places, saved, warn) // it fails only by its context
	places.Expect(nil)
	saved, err := stm.Query(ctx, places.Origins)
	if err = cmp.Or(ctx.Err(), err); err != nil {
		return err
	}
	if err := file.Save(ctx, saved, warn); err != nil {
		return err
	}
	return saveNewOrigins(ctx, file, places, saved, warn)
}

// saveNewOrigins writes only after an addition, because a node that shuts down releases all its peers.
func saveNewOrigins(ctx context.Context, file AddressFile, places guards.Places, saved []string, warn func(error)) error {
	for {
		current, err := stm.Query(ctx, func(tx *stm.Tx) []string {
			current := places.Origins(tx)
			tx.Check(slices.ContainsFunc(current, func(origin string) bool { return !slices.Contains(saved, origin) }))
			return current
		})
		if err != nil {
			return err
		}
		if err := file.Save(ctx, current, warn); err != nil {
			return err
		}
		saved = current
	}
}
