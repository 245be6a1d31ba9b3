package node

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/fence"
	"github.com/synodkit/synod/internal/process"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/store"
)

// newClaim returns the claim that a key makes for an empty store, which is newer than all before.
func (r *rig) newClaim(key int) storeClaim {
	r.sleep(time.Second)
	claims, err := openStoreClaims(store.NewMemory(), r.genesis.Hash())
	r.NoError(err)
	c, err := claims.claimOwn(r.ctx, rigKey(key))
	r.NoError(err)
	return c
}

// identifications run the protocols for a key of the genesis and for any other. The peer answers with
// that key's proof of an ID, and with the two claims.
var identifications = []struct {
	ours, theirs int // keys
	run          func(r *rig, n *assembly, peer, proven p2p.PeerID, claim, remembered storeClaim) error
}{
	{0, 1, func(r *rig, n *assembly, peer, proven p2p.PeerID, claim, remembered storeClaim) error {
		answer := memberAnswer{Member: 1, Proof: n.members.domain.Sign(rigKey(1), []byte(proven)), Store: claim, Remembered: remembered}
		r.peer(n.cfg, peer, answering(memberProtocol(), func(memberQuestion) memberAnswer { return answer }))
		return n.authenticator.identify(r.ctx, peer)
	}},
	{4, 5, func(r *rig, n *assembly, peer, proven p2p.PeerID, claim, remembered storeClaim) error {
		n.view.validators.Store(r.ctx, epochOf(4, 5))
		answer := validatorAnswer{Key: rigKey(5).Public(), Proof: n.members.domain.Sign(rigKey(5), []byte(proven)), Store: claim, Remembered: remembered}
		r.peer(n.cfg, peer, answering(validatorProtocol(), func(validatorQuestion) validatorAnswer { return answer }))
		defer r.sleep(time.Second)
		return n.authenticator.identifyValidator(r.ctx, r.scope, peer)
	}},
}

func TestPeerMustProveItsKeyAndItsClaims(t *testing.T) {
	for _, id := range identifications {
		runRig(t, func(r *rig) {
			n := r.open(withKey(id.ours))
			claim := r.newClaim(id.theirs)
			renewed := claim
			renewed.Generation++
			r.ErrorIs(id.run(r, n, "a", "holder", claim, storeClaim{}), sign.ErrSignature)
			r.ErrorIs(id.run(r, n, "b", "b", renewed, storeClaim{}), sign.ErrSignature)
			r.ErrorIs(id.run(r, n, "c", "c", claim, claim), sign.ErrSignature)
			r.Len(rigQuery(r, n.Violations), 3)
			r.NoError(n.alerts.failure.Load(r.ctx))
			r.NoError(id.run(r, n, "holder", "holder", claim, storeClaim{}))
			for _, peer := range []p2p.PeerID{"a", "b", "c", "holder"} {
				r.Equal(peer == "holder", n.conduct.essential(r.ctx, peer), peer)
			}
		})
	}
}

func TestValidatorWithAnotherStoreIsIgnoredAndStops(t *testing.T) {
	for _, id := range identifications {
		runRig(t, func(r *rig) {
			lost := r.newClaim(id.ours)
			original := r.newClaim(id.theirs)
			n := r.open(withKey(id.ours))
			r.NoError(id.run(r, n, "original", "original", original, storeClaim{}))
			r.ErrorIs(id.run(r, n, "emptied", "emptied", r.newClaim(id.theirs), storeClaim{}), ErrStoreLost)
			r.False(n.conduct.essential(r.ctx, "emptied"))
			r.NoError(n.alerts.failure.Load(r.ctx))

			r.ErrorIs(id.run(r, n, "witness", "witness", original, lost), ErrStoreLost)
			r.ErrorIs(n.alerts.failure.Load(r.ctx), ErrStoreLost)
		})
	}
}

func TestRenewedStoreNeedsAHigherGeneration(t *testing.T) {
	runRig(t, func(r *rig) {
		lost := r.newClaim(0)
		r.sleep(time.Second)
		st := store.NewMemory()
		r.NoError(votingEngine().InitStore(r.ctx, st, r.genesis))
		r.ErrorContains(RenewStore(r.ctx, st, 0), "want 1 or more")
		r.NoError(RenewStore(r.ctx, st, 1))
		r.NoError(identifications[0].run(r, r.open(withKey(0), withStore(st)), "witness", "witness", storeClaim{}, lost))
	})
}

func TestOlderStoreOfAGenerationReplacesANewerOne(t *testing.T) {
	runRig(t, func(r *rig) {
		original := r.newClaim(1)
		mistaken := r.newClaim(1)
		claims := r.open().members.claims
		r.NoError(claims.remember(r.ctx, "1", mistaken))
		r.NoError(claims.remember(r.ctx, "1", original))
		r.ErrorIs(claims.remember(r.ctx, "1", mistaken), ErrStoreLost)
	})
}

func TestOwnClaimOutlastsARestartAndIsNeverAPeersRecord(t *testing.T) {
	runRig(t, func(r *rig) {
		st := store.NewMemory()
		restart := func() *storeClaims {
			claims, err := openStoreClaims(st, r.genesis.Hash())
			r.NoError(err)
			return claims
		}
		original := r.newClaim(5)
		r.NoError(restart().remember(r.ctx, rigKey(5).Public().String(), original))

		r.sleep(time.Second)
		first, err := restart().claimOwn(r.ctx, rigKey(5))
		r.NoError(err)
		r.True(original.excludes(first), "the validator runs on a copy of a peer's store")
		second, err := restart().claimOwn(r.ctx, rigKey(5))
		r.NoError(err)
		r.Equal(first, second)
	})
}

type failingSigner struct{ err error }

func (s failingSigner) Sign(context.Context, sign.Domain, []byte) (sign.Signature, error) {
	return nil, errors.Join(sign.ErrSigner, s.err)
}

func TestNodeDoesNotStartOnAStoreThatItsSignerRefuses(t *testing.T) {
	runRig(t, func(r *rig) {
		open := func(failure error) error {
			n, err := newAssembly(r.config(func(c *settings) { c.Engine.Key = sign.ExternalKey(rigKey(0).Public(), failingSigner{failure}) }))
			r.NoError(err)
			return n.open(r.ctx, r.scope)
		}
		r.NoError(open(p2p.ErrGone), "a signer that is down is tried again")
		r.ErrorIs(open(fence.ErrRefused), process.ErrStale)
	})
}
