package node

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/origin"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// ErrStoreLost says that a voting member runs on another store than the one it has used before,
// so that it has forgotten its votes. Package node/recovery has the way back.
var ErrStoreLost = errors.New("node: a voting member has lost its store")

const (
	claimPrefix = "node/store/"
	ownPrefix   = claimPrefix + "self/"
	renewalKey  = claimPrefix + "renewal" // an unsigned claim, from RenewStore until the next start
)

// RenewStore makes peers accept st in place of a member's lost store, if generation is higher than
// that of every store the member has used; a first store has 0. Call it while the node is stopped.
// It only lifts [ErrStoreLost] and does nothing to keep the member from voting twice: use package
// node/recovery, which does both.
func RenewStore(ctx context.Context, st store.Store, generation uint64) error {
	if generation == 0 {
		return errors.New("node: the generation of a renewed store is 0, want 1 or more")
	}
	return writeClaim(ctx, st, new(store.Batch), renewalKey, storeClaim{Generation: generation})
}

// storeClaim is a member's signed statement of the store that holds its votes. See storeClaims.
type storeClaim struct {
	_          struct{} `cbor:",toarray"`
	Generation uint64   // see RenewStore
	ID         uint64   // random, chosen when the member first uses the store
	Created    int64    // at that time, in Unix milliseconds; if negative, see packOrigin
	Signature  []byte
}

// packedEras is the number of eras that a claim can name.
const packedEras = 1 << 24

// packOrigin returns the Created of a renewed store that has an origin. Peers thus sign, keep and
// pass on the origin with the claim. Nothing is lost, since Created only orders the stores of one generation.
func packOrigin(o origin.Origin) int64 { return -int64(o.Height*packedEras + min(o.Era, packedEras-1)) }

func (c storeClaim) isZero() bool { return len(c.Signature) == 0 }

func (c storeClaim) content() []byte {
	b := binary.BigEndian.AppendUint64(nil, c.Generation)
	b = binary.BigEndian.AppendUint64(b, c.ID)
	return binary.BigEndian.AppendUint64(b, uint64(c.Created))
}

// supersedes reports whether c replaces other.
func (c storeClaim) supersedes(other storeClaim) bool {
	return c.Generation > other.Generation || c.Generation == other.Generation && c.Created < other.Created
}

// excludes reports whether a member that has made claim c must not vote with the store of next.
func (c storeClaim) excludes(next storeClaim) bool {
	return !c.isZero() && !next.isZero() && c.ID != next.ID && !next.supersedes(c)
}

// storeClaims holds this node's claim and one for each member that it has met. A validator that
// loses its store forgets its votes, and could sign conflicting ones. An empty store cannot tell a
// first start from lost data, but peers that remember the earlier store can.
//
//  1. At its first start on a store, a validator signs a random ID for it (claimOwn).
//  2. After the handshake, each peer sends its own claim, and the one that it remembers of the
//     other (see memberAnswer and validatorAnswer).
//  3. A node ignores a peer if the claim that it remembers excludes the peer's. It stops with
//     ErrStoreLost if the claim that the peer remembers excludes its own.
//
// Only the validator's key can make its claims, so no peer can invent one to stop it. All nodes
// order claims by supersedes, so they come to agree on the true store. RenewStore replaces a store
// on purpose, by a higher generation. Within a generation the older store wins, so that a member
// can return to it after a mistaken start on an empty directory.
//
// The check needs a peer that has met the earlier store. It misses an old copy of the true store,
// which has the same ID. Age is by the validator's own clock, so it also misses a new store if that
// clock was set back to before the first.
//
// Invariants:
//
//   - A claim counts only with its member's signature: verify
//     (TestPeerMustProveItsKeyAndItsClaims).
//   - Claims survive a power loss: writeClaim waits for a durable write
//     (TestAcknowledgedRecordsSurviveAPowerLoss).
//   - A store keeps its claim, and a copy of a peer's store does not pass for the original:
//     claimOwn reuses only a claim under ownPrefix
//     (TestOwnClaimOutlastsARestartAndIsNeverAPeersRecord).
//   - A member with another store is ignored, and stops: excludes, in remember and members.admit
//     (TestValidatorWithAnotherStoreIsIgnoredAndStops).
//   - A higher generation wins, and then the older store: supersedes
//     (TestRenewedStoreNeedsAHigherGeneration, TestOlderStoreOfAGenerationReplacesANewerOne).
//   - A trial restore from a backup, which begins a later era with the same keys, stops no
//     validator that has finalized a block beyond the backup: isForeign
//     (TestClaimOfATrialStopsNoValidatorBeyondItsCheckpoint).
//   - A store that could follow the chain into that era still stops: the check of the height in
//     isForeign (TestClaimOfARestoreStopsTheStoresThatCanFollowIt). So does one that enters the era
//     after all: members.watchCopy (TestStoreThatHasIgnoredAClaimStopsOnEnteringItsEra).
type storeClaims struct {
	domain sign.Domain
	store  store.Store
	byKey  *stm.Var[map[string]storeClaim] // by key in the store
	final  func(context.Context) uint64    // the height of this node's last final block
}

func openStoreClaims(st store.Store, genesis chain.Hash) (*storeClaims, error) {
	byKey := map[string]storeClaim{}
	for e, err := range st.Scan([]byte(claimPrefix), []byte(claimPrefix+"\xff")) {
		if err != nil {
			return nil, fmt.Errorf("node: reading store claims: %w", err)
		}
		var c storeClaim
		if err := chain.Unmarshal(e.Value, &c); err != nil {
			return nil, fmt.Errorf("node: the store claim at %q is corrupt: %w", e.Key, err)
		}
		byKey[string(e.Key)] = c
	}
	return &storeClaims{
		domain: sign.Domain{Kind: "store", Version: 1, Genesis: genesis}, store: st,
		byKey: stm.NewVar(byKey).Label("node.claims"),
	}, nil
}

// claimKey takes a member's number in the genesis, or else its key.
func claimKey(member string) string { return claimPrefix + member }

// of returns the remembered claim of a member, or the zero claim if there is none of this history.
func (s *storeClaims) of(ctx context.Context, member string) storeClaim {
	if c := s.byKey.Load(ctx)[claimKey(member)]; !s.isForeign(ctx, c) {
		return c
	}
	return storeClaim{}
}

// isForeign reports whether a claim is of a later era than this node's, which has finalized a block above that
// era's origin. The claimed store signs only in that era or later. See members.watchCopy for a node that enters it.
func (s *storeClaims) isForeign(ctx context.Context, c storeClaim) bool {
	if c.Created >= 0 {
		return false
	}
	height, era := uint64(-c.Created)/packedEras, uint64(-c.Created)%packedEras
	passed := s.final(ctx) > height
	ours, err := origin.Load(s.store)
	return err == nil && passed && ours.Era < era
}

// verify accepts the zero claim and one that key has signed.
func (s *storeClaims) verify(key sign.PublicKey, c storeClaim) error {
	if c.isZero() {
		return nil
	}
	return s.domain.Verify(key, c.content(), c.Signature)
}

// claimOwn returns this node's claim, which is durable by then.
func (s *storeClaims) claimOwn(ctx context.Context, key sign.PrivateKey) (_ storeClaim, err error) {
	public := key.Public()
	at := fmt.Sprintf("%s%x", ownPrefix, public[:])
	stored := s.byKey.Load(ctx)
	c, renewed := stored[renewalKey]
	if own, ok := stored[at]; ok && !renewed {
		return own, nil
	}
	c.ID, c.Created = env.Rand(ctx).Uint64(), env.Now(ctx).UnixMilli()
	begun, err := origin.LoadOwn(s.store)
	if err != nil {
		return c, err
	}
	if renewed && begun.HasBlock() && begun.Era > 0 {
		c.Created = packOrigin(begun)
	}
	if c.Signature, err = s.domain.SignContext(ctx, key, c.content()); err != nil {
		return c, err
	}
	b := new(store.Batch)
	b.Delete([]byte(renewalKey))
	return c, writeClaim(ctx, s.store, b, at, c)
}

// remember stores a member's verified claim. It returns ErrStoreLost if an earlier one excludes it.
func (s *storeClaims) remember(ctx context.Context, member string, c storeClaim) error {
	at := claimKey(member)
	before := s.byKey.Load(ctx)[at]
	foreign := s.isForeign(ctx, before)
	changed, err := stm.Atomically(ctx, func(tx *stm.Tx) (bool, error) {
		known := s.byKey.Get(tx)[at]
		if foreign && known.ID == before.ID {
			known = storeClaim{}
		}
		switch {
		case known.excludes(c):
			return false, fmt.Errorf("%w: member %s has come back with another store and is ignored", ErrStoreLost, member)
		case c.isZero(), !known.isZero() && !c.supersedes(known):
			return false, nil
		}
		s.byKey.Set(tx, with(s.byKey.Get(tx), at, c))
		return true, nil
	})
	if err != nil || !changed {
		return err
	}
	return writeClaim(ctx, s.store, new(store.Batch), at, c)
}

// writeClaim adds a claim to b and makes b durable.
func writeClaim(ctx context.Context, st store.Store, b *store.Batch, at string, c storeClaim) error {
	raw, err := chain.Marshal(c)
	if err != nil {
		return fmt.Errorf("node: %w", err)
	}
	b.Put([]byte(at), raw)
	ticket, err := st.Apply(ctx, b, store.Durable)
	if err == nil {
		err = ticket.Wait(ctx)
	}
	if err != nil {
		return fmt.Errorf("node: writing the store claim %q: %w", at, err)
	}
	return nil
}
