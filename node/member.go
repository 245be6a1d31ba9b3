package node

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/signing"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/handshake"
	"github.com/synodkit/synod/p2p/request"
	"github.com/synodkit/synod/stm"
)

// The member protocol is one question after the handshake. It tells a node whether the peer holds
// a key of the genesis, and whether either of them has lost its store since they last met.
type (
	memberQuestion struct {
		_      struct{} `cbor:",toarray"`
		Member uint64   // the asker's index in the genesis; selects memberAnswer.Remembered
	}
	memberAnswer struct {
		_          struct{}   `cbor:",toarray"`
		Member     uint64     // the responder's index in the genesis
		Proof      []byte     // that member's signature of the responder's peer ID; empty without a key
		Store      storeClaim // the responder's; zero if it makes no claim
		Remembered storeClaim // the asker's, as the responder knows it; zero if it knows none
	}
)

func memberProtocol() request.Kind[memberQuestion, memberAnswer] {
	return request.Kind[memberQuestion, memberAnswer]{
		Name: "member", Version: 1, QuestionBytes: 16, AnswerBytes: 512, Within: 10 * time.Second,
	}
}

// members is what a node knows about the holders of the genesis keys, itself included.
// A peer is listed only after it has proved to hold the key, and each key has at most one peer.
type members struct {
	cfg    *settings
	alerts *alerts

	domain sign.Domain
	key    sign.PrivateKey
	own    stm.Var[identityProof]
	peers  *stm.Var[map[p2p.PeerID]uint64] // the newest peer that proved to be each member
	claims *storeClaims
	copied stm.Var[storeClaim] // the newest claim with this node's key that it has ignored as foreign

	bonded *stm.Var[map[p2p.PeerID]sign.PublicKey] // like peers, for validators with such keys
}

func newMembers(cfg *settings, alerts *alerts) *members {
	return &members{
		cfg: cfg, alerts: alerts, domain: sign.Domain{Kind: "member", Version: 1, Genesis: cfg.Genesis.Hash()},
		peers:  stm.NewVar[map[p2p.PeerID]uint64](nil).Label("node.members"),
		bonded: stm.NewVar[map[p2p.PeerID]sign.PublicKey](nil).Label("node.bonded"),
	}
}

// openClaims reads the stored claims and prepares this node's answer.
func (m *members) openClaims(ctx context.Context) (err error) {
	if m.claims, err = openStoreClaims(m.cfg.Store, m.domain.Genesis); err != nil {
		return err
	}
	key := m.cfg.Engine.Key
	if key.IsZero() {
		return nil
	}
	m.key = signing.Guarded(key)
	bindSigner(m.key, m.cfg.Store)
	if err := m.prove(ctx, m.key); !errors.Is(err, sign.ErrSigner) {
		return err
	}
	return ctx.Err() // the node starts anonymously, and its signerWatch tries again
}

// identityProof is this node's answers, without Remembered. standby is for a key outside the genesis.
type identityProof struct {
	self    memberAnswer
	standby validatorAnswer
}

func (p identityProof) proven() bool { return len(p.self.Proof)+len(p.standby.Proof) > 0 }

// prove signs this node's answer. Without a signature, the answer still says whose record to ask for.
func (m *members) prove(ctx context.Context, key sign.PrivateKey) error {
	var claim storeClaim
	proof, err := m.domain.SignContext(ctx, key, []byte(m.cfg.Network.Self()))
	if refusal := refusedStore(err); refusal != nil {
		return refusal
	}
	if m.own.Load(ctx).proven() {
		return err
	}
	if claims := !m.cfg.Engine.Key.IsZero() && (m.cfg.votesFinalize() || m.cfg.ClaimStore); claims && err == nil {
		claim, err = m.claims.claimOwn(ctx, key)
	}
	if err != nil {
		proof, claim = nil, storeClaim{}
	}
	if index := genesisIndex(m.cfg.Genesis, key.Public()); index != NoMember {
		m.own.Store(ctx, identityProof{self: memberAnswer{Member: index, Proof: proof, Store: claim}})
	} else {
		m.own.Store(ctx, identityProof{standby: validatorAnswer{Key: key.Public(), Proof: proof, Store: claim}})
	}
	return err
}

func (m *members) serve(ctx context.Context, c p2p.Conn) error {
	return memberProtocol().Serve(ctx, c, func(ctx context.Context, q memberQuestion) (memberAnswer, error) {
		answer := m.own.Load(ctx).self
		answer.Remembered = m.claims.of(ctx, fmt.Sprint(q.Member))
		return answer, nil
	})
}

// verifyAnswer checks every signature that admit relies on.
func (m *members) verifyAnswer(peer p2p.PeerID, asked uint64, a memberAnswer) error {
	if count := uint64(len(m.cfg.Genesis.Keys)); a.Member >= count {
		return fmt.Errorf("node: the peer claims to be member %d, the genesis has %d members", a.Member, count)
	}
	if len(a.Proof) > 0 {
		key := sign.PublicKey(m.cfg.Genesis.Keys[a.Member])
		if err := errors.Join(m.domain.Verify(key, []byte(peer), a.Proof), m.claims.verify(key, a.Store)); err != nil {
			return fmt.Errorf("node: the peer claims to be member %d: %w", a.Member, err)
		}
	}
	if err := m.claims.verify(sign.PublicKey(m.cfg.Genesis.Keys[asked]), a.Remembered); err != nil {
		return fmt.Errorf("node: the peer's record of member %d: %w", asked, err)
	}
	return nil
}

// refuseForeign refuses a peer that takes a restored copy for this validator. That peer ignores this node anyway.
func (m *members) refuseForeign(ctx context.Context, peer p2p.PeerID, c storeClaim) error {
	if c.supersedes(m.copied.Load(ctx)) {
		m.copied.Store(ctx, c)
	}
	return fmt.Errorf("%w: peer %s knows this validator from a restore of another history; "+
		"if that is a trial, stop it, and otherwise stop this node, whose store is outdated", handshake.ErrRefused, peer)
}

// watchCopy stops the node if it enters the era of a claim that it has ignored. It can do so if
// its blocks above the origin were undecided in the checkpoint, and both histories have finalized them.
func (m *members) watchCopy(ctx context.Context, view *chainView) error {
	var checked chain.BlockNo
	for {
		final, err := stm.Query(ctx, func(tx *stm.Tx) chain.BlockNo {
			tx.Check(!m.copied.Get(tx).isZero())
			final := view.Finalized(tx).BlockNo
			tx.Check(final > checked)
			return final
		})
		if err != nil {
			return err
		}
		if !m.claims.isForeign(ctx, m.copied.Load(ctx)) {
			return m.alerts.stop(ctx, fmt.Errorf("%w: this node has followed the chain into an era in which a restored store has its key, so it could vote twice. "+
				"Put the restored store back, or rejoin from another member's checkpoint (package node/recovery)", ErrStoreLost))
		}
		checked = final
	}
}

// admit acts on a verified answer.
func (m *members) admit(ctx context.Context, peer p2p.PeerID, a memberAnswer) error {
	if self := m.own.Load(ctx).self; a.Remembered.excludes(self.Store) {
		if m.claims.isForeign(ctx, a.Remembered) {
			return m.refuseForeign(ctx, peer, a.Remembered)
		}
		lost := fmt.Errorf("%w: peer %s knows this node, member %d, with another store. It could vote twice and fork the chain. "+
			"Put the original store back (not an older copy), or rejoin from another member's checkpoint (package node/recovery)",
			ErrStoreLost, peer, self.Member)
		return m.alerts.stop(ctx, lost)
	}
	if len(a.Proof) == 0 {
		return nil
	}
	if err := m.claims.remember(ctx, fmt.Sprint(a.Member), a.Store); err != nil {
		return err
	}
	return stm.Do(ctx, func(tx *stm.Tx) error {
		peers := with(m.peers.Get(tx), peer, a.Member)
		maps.DeleteFunc(peers, func(p p2p.PeerID, member uint64) bool { return member == a.Member && p != peer })
		m.peers.Set(tx, peers)
		return nil
	})
}

// keyOf returns the key that a peer has proved to hold.
func (m *members) keyOf(tx *stm.Tx, peer p2p.PeerID) (sign.PublicKey, bool) {
	if i, ok := m.peers.Get(tx)[peer]; ok {
		return sign.PublicKey(m.cfg.Genesis.Keys[i]), true
	}
	key, ok := m.bonded.Get(tx)[peer]
	return key, ok
}

// loadKey is like keyOf, without a transaction.
func (m *members) loadKey(ctx context.Context, peer p2p.PeerID) (sign.PublicKey, bool) {
	if i, ok := m.peers.Load(ctx)[peer]; ok {
		return sign.PublicKey(m.cfg.Genesis.Keys[i]), true
	}
	key, ok := m.bonded.Load(ctx)[peer]
	return key, ok
}
