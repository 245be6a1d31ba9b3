package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/request"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// NoMember is the number of a validator whose key is not in the genesis.
const NoMember uint64 = math.MaxUint64

func genesisIndex(g chain.Genesis, key sign.PublicKey) uint64 {
	if i := slices.IndexFunc(g.Keys, func(k []byte) bool { return bytes.Equal(k, key[:]) }); i >= 0 {
		return uint64(i)
	}
	return NoMember
}

// The validator protocol is the member protocol for keys that are not in the genesis.
type (
	validatorQuestion struct {
		_   struct{}       `cbor:",toarray"`
		Key sign.PublicKey // the asker's; selects Remembered
	}
	validatorAnswer struct {
		_          struct{} `cbor:",toarray"`
		Key        sign.PublicKey
		Proof      []byte // Key's signature of the responder's peer ID; empty without such a key
		Store      storeClaim
		Remembered storeClaim
	}
)

func validatorProtocol() request.Kind[validatorQuestion, validatorAnswer] {
	return request.Kind[validatorQuestion, validatorAnswer]{Name: "validator", Version: 1, QuestionBytes: 64, AnswerBytes: 512, Within: 10 * time.Second}
}

func (m *members) serveValidator(ctx context.Context, c p2p.Conn) error {
	return validatorProtocol().Serve(ctx, c, func(ctx context.Context, q validatorQuestion) (validatorAnswer, error) {
		answer := m.own.Load(ctx).standby
		answer.Remembered = m.claims.of(ctx, q.Key.String())
		return answer, nil
	})
}

// authenticator asks peers which validator key they hold, and enters them in members. It verifies
// every signature of an answer before it acts on any part of it.
type authenticator struct {
	alerts  *alerts
	view    *chainView
	links   *links
	conduct *conduct
	members *members
}

// identifyValidator runs the validator protocol. After an error the peer must not be followed.
func (au *authenticator) identifyValidator(ctx context.Context, s *registry.Scope, peer p2p.PeerID) error {
	m, standby := au.members, au.members.own.Load(ctx).standby
	a, err := askOnce(ctx, au.links, peer, validatorProtocol(), validatorQuestion{Key: standby.Key})
	if err != nil {
		return err
	}
	err = m.claims.verify(standby.Key, a.Remembered)
	if len(a.Proof) > 0 {
		err = errors.Join(err, m.domain.Verify(a.Key, []byte(peer), a.Proof), m.claims.verify(a.Key, a.Store))
	}
	if err != nil {
		v := &p2p.Violation{Peer: peer, Protocol: validatorProtocol().Name, State: "Asked", Kind: p2p.Invalid, Err: err}
		au.conduct.report(ctx, v)
		return v
	}
	switch {
	case a.Remembered.excludes(standby.Store) && m.claims.isForeign(ctx, a.Remembered):
		return m.refuseForeign(ctx, peer, a.Remembered)
	case a.Remembered.excludes(standby.Store):
		return au.alerts.stop(ctx, fmt.Errorf("%w: peer %s knows validator %v with another store, so it could vote twice. "+
			"Put the original store back, or bond a new key", ErrStoreLost, peer, standby.Key))
	case len(a.Proof) == 0:
		return nil
	case m.claims.of(ctx, a.Key.String()).excludes(a.Store):
		err = fmt.Errorf("%w: validator %v has come back with another store and is ignored", ErrStoreLost, a.Key)
		au.alerts.warn(ctx, "store", PeerEvent{Kind: StoreLost, Peer: peer, Err: err})
		return err
	}
	s.Go("validator", func(ctx context.Context) error { return au.admitBonded(ctx, peer, a) })
	return nil
}

// admitBonded treats a peer as a member while its key is a validator. Nothing is stored before
// that, since anybody can make keys.
func (au *authenticator) admitBonded(ctx context.Context, peer p2p.PeerID, a validatorAnswer) error {
	m := au.members
	await := func(bonded bool) error {
		return stm.Do(ctx, func(tx *stm.Tx) error {
			epoch := au.view.validators.Get(tx)
			tx.Check(epoch.WeightOf(a.Key) > 0 == bonded)
			all := with(m.bonded.Get(tx), peer, a.Key)
			maps.DeleteFunc(all, func(p p2p.PeerID, key sign.PublicKey) bool {
				return epoch.WeightOf(key) == 0 || key == a.Key && p != peer
			})
			m.bonded.Set(tx, all)
			return nil
		})
	}
	for {
		if err := await(true); err != nil {
			return err
		}
		if err := m.claims.remember(ctx, a.Key.String(), a.Store); err != nil {
			return err
		}
		if err := await(false); err != nil {
			return err
		}
	}
}

// identify runs the member protocol with a peer. After an error the peer must not be followed.
func (au *authenticator) identify(ctx context.Context, peer p2p.PeerID) error {
	asked := au.members.own.Load(ctx).self.Member
	answer, err := askOnce(ctx, au.links, peer, memberProtocol(), memberQuestion{Member: asked})
	if err != nil {
		return err
	}
	if err := au.members.verifyAnswer(peer, asked, answer); err != nil {
		v := &p2p.Violation{Peer: peer, Protocol: memberProtocol().Name, State: "Asked", Kind: p2p.Invalid, Err: err}
		au.conduct.report(ctx, v)
		return v
	}
	err = au.members.admit(ctx, peer, answer)
	if errors.Is(err, ErrStoreLost) {
		au.alerts.warn(ctx, "store", PeerEvent{Kind: StoreLost, Peer: peer, Err: err})
	}
	return err
}
