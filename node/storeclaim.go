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

// storeClaim is a member's signed statement of the store that holds its votes. An empty store
// cannot tell a first start from lost data, but peers that remember the claim can.
type storeClaim struct {
	_          struct{} `cbor:",toarray"`
	Generation uint64   // see RenewStore
	ID         uint64   // random, chosen when the member first uses the store
	Created    int64    // at that time, in Unix milliseconds; if negative, see packOrigin
	Signature  []byte
}

// packedEras is the number of eras that a claim can name.
const packedEras = 1 << 24

// packOrigin returns the Created of a renewed store that has an origin. Earlier releases thus sign, keep
// and pass on the origin with the claim. They lose nothing, since Created only orders the stores of one generation.
func packOrigin(o origin.Origin) int64 { return -int64(o.Height*packedEras + min(o.Era, packedEras-1)) }

func (c storeClaim) isZero() bool { return len(c.Signature) == 0 }

func (c storeClaim) content() []byte {
	b := binary.BigEndian.AppendUint64(nil, c.Generation)
	b = binary.BigEndian.AppendUint64(b, c.ID)
	return binary.BigEndian.AppendUint64(b, uint64(c.Created))
}

// supersedes reports whether c replaces other. Within a generation the older store is the true one,
// so that a member can return to it after a mistaken start on an empty directory.
func (c storeClaim) supersedes(other storeClaim) bool {
	return c.Generation > other.Generation || c.Generation == other.Generation && c.Created < other.Created
}

// excludes reports whether a member that has made claim c must not vote with the store of next.
func (c storeClaim) excludes(next storeClaim) bool {
	return !c.isZero() && !next.isZero() && c.ID != next.ID && !next.supersedes(c)
}

// storeClaims holds this node's claim and one for each member that it has met.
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

// claimOwn returns this node's claim, which is durable by then. It is kept apart from those of
// peers, so that a copy of a peer's store does not pass for the original.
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
