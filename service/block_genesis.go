package service

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/service/internal/wire"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// A restored cluster keeps its first backup, the seed, as the state before height 1. A member needs
// it whenever it replays the decisions from there.
const (
	seedSection    = 's' // and a chunk's number
	seedChunkBytes = 256 << 10
)

func seedKey(n uint64) []byte { return binary.BigEndian.AppendUint64([]byte{seedSection}, n) }

// seedWitnesses returns how many of n seeds must agree. The cluster may have one more member than a
// joiner lists, such as the one that it replaces. Only a single seed is trusted by itself.
func (o *blockOrderer) seedWitnesses(n int) int {
	if o.traits.Byzantine {
		return min(max(o.witnesses(n+1), 2), n)
	}
	return min(o.witnesses(n+1), n)
}

// seedPaddingMax ends the search for a protocol that trusts a single member at any size.
const seedPaddingMax = 1024

// seedPadding returns the weight to add to n seeds, so that Traits.Witness of the sum is seedWitnesses.
func (o *blockOrderer) seedPadding(n int) (weight int) {
	for weight < seedPaddingMax && o.witnesses(n+weight) < o.seedWitnesses(n) {
		weight++
	}
	return weight
}

// snapshotTrust returns the seeds, or nil once this replica has joined. The host wants offers with the
// weight of Traits.Witness. This replica makes none to itself, and its weight raises that to seedWitnesses.
func (o *blockOrderer) snapshotTrust(tx *stm.Tx) *consensus.Set {
	seeds := validators(o.seeds(tx))
	if rest := o.seedPadding(len(seeds)); rest > 0 {
		seeds = append(seeds, consensus.Member{ID: consensus.ID(o.self), Weight: consensus.Weight(rest)})
	}
	trusted, _ := consensus.NewSet(seeds...) // nil if there are none
	return trusted
}

// fetchGenesis asks the seeds how the cluster began, until enough of them agree. They answer once
// this replica has been added.
func (o *blockOrderer) fetchGenesis(ctx context.Context) (genesis, error) {
	for seeds := o.group.seeds(); ; {
		votes := map[chain.Hash]int{}
		for _, m := range seeds {
			var first genesis
			response, err := o.ask(ctx, m.ID, wire.Request{Op: wire.Genesis, Within: attemptTimeouts * o.config.Timeout})
			if err != nil || json.Unmarshal(response.Body, &first) != nil {
				continue
			}
			if votes[first.digest()]++; votes[first.digest()] >= o.seedWitnesses(len(seeds)) {
				for i := range first.Founders {
					first.Founders[i].Learner = false // the digest does not cover it
				}
				return first, nil
			}
		}
		if err := env.Sleep(ctx, o.config.Timeout/4); err != nil {
			return genesis{}, err
		}
	}
}

// importSeed stores a backup as the seed, checks it, and gives it to the machine.
func (o *blockOrderer) importSeed(ctx context.Context, id *identity, backup io.Reader) (err error) {
	id.Genesis.Seed, id.Genesis.SeedChunks, err = o.storeSeed(ctx, func(uint64) ([]byte, error) {
		return io.ReadAll(io.LimitReader(backup, seedChunkBytes))
	})
	if err != nil {
		return err
	}
	return o.readSeed(ctx, id.Genesis, func(b host.Backup) error {
		if id.Replaces = b.Cluster; b.Cluster == o.digest {
			return o.errSameCluster()
		}
		return nil
	})
}

// storeSeed stores chunks until one is empty, and returns their digest and number.
func (o *blockOrderer) storeSeed(ctx context.Context, chunk func(n uint64) ([]byte, error)) (chain.Hash, uint64, error) {
	w, digest := newBatchWriter(o.store), sha256.New()
	if err := w.clear(ctx, seedSection); err != nil {
		return chain.Hash{}, 0, err
	}
	for n := uint64(0); ; n++ {
		data, err := chunk(n)
		if err != nil || len(data) == 0 {
			return chain.Hash(digest.Sum(nil)), n, cmp.Or(err, w.flush(ctx, store.Durable))
		}
		digest.Write(data)
		if err := w.put(ctx, string(seedKey(n)), data); err != nil {
			return chain.Hash{}, 0, err
		}
	}
}

// plantSeed gives the machine the state before height 1, unless it has that or a later one.
func (o *blockOrderer) plantSeed(ctx context.Context) error {
	id := o.identity.Load(ctx)
	if o.seeded || o.applier.index > 0 || id.Genesis.SeedChunks == 0 {
		return nil
	}
	digest := sha256.New()
	_, err := io.Copy(digest, &seedReader{store: o.store, chunks: id.Genesis.SeedChunks})
	if id.Joiner && (err != nil || chain.Hash(digest.Sum(nil)) != id.Genesis.Seed) {
		set(ctx, o.lacksSeed, true)
		err = o.fetchSeed(ctx, id.Genesis)
	}
	if err != nil {
		return err
	}
	return o.readSeed(ctx, id.Genesis, func(host.Backup) error { return nil })
}

// fetchSeed tries the peers until one has sent the seed that the genesis names.
func (o *blockOrderer) fetchSeed(ctx context.Context, first genesis) error {
	for {
		for _, peer := range append(peek(ctx, o.peerIDs), idsOf(o.group.seeds())...) { // there are no peers during a replay
			digest, chunks, err := o.storeSeed(ctx, func(n uint64) ([]byte, error) {
				if n == first.SeedChunks {
					return nil, nil
				}
				response, _ := o.ask(ctx, peer, wire.Request{Op: wire.Seed, Within: o.itemLifetime(0), Body: seedKey(n)[1:]})
				return response.Body, nil // empty after an error, and the digest then differs
			})
			if err != nil || digest == first.Seed && chunks == first.SeedChunks {
				return err
			}
		}
		if err := env.Sleep(ctx, o.config.Timeout); err != nil {
			return err
		}
	}
}

func (o *blockOrderer) readSeed(ctx context.Context, first genesis, accept func(host.Backup) error) error {
	err := o.backups().Read(ctx, &seedReader{store: o.store, chunks: first.SeedChunks}, seedMachine{o.applier}, accept)
	if err == nil && first.Skip > 0 {
		o.applier.sessions.Clock += first.Skip
		err = o.applier.commit(ctx, 0)
	}
	o.seeded = err == nil
	return err
}

// seedMachine stays at height 0, whatever indices the backup has.
type seedMachine struct{ *applier }

func (m seedMachine) Apply(ctx context.Context, _ uint64, batch []byte) ([]byte, error) {
	return m.applier.applyEntry(ctx, 0, batch)
}

func (m seedMachine) RestoreSnapshot(ctx context.Context, _ uint64, r io.Reader) error {
	return m.applier.RestoreSnapshot(ctx, 0, r)
}

type seedReader struct {
	store        store.Store
	next, chunks uint64
	rest         []byte
}

func (r *seedReader) Read(p []byte) (n int, err error) {
	if len(r.rest) == 0 {
		if r.next == r.chunks {
			return 0, io.EOF
		}
		if r.rest, err = r.store.Get(seedKey(r.next)); err != nil {
			return 0, fmt.Errorf("service: reading chunk %d of the first backup: %w", r.next, err)
		}
		r.next++
	}
	n = copy(p, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}

func (g *group) errSameCluster() error {
	return fmt.Errorf("%w: the backup is of cluster %q; a restored cluster needs a new name, which fences the old one", ErrConfig, g.name)
}

func (o *blockOrderer) backups() host.Backups { return host.Backups{Store: o.store, Prefix: "backup/"} }
