package order

import (
	"context"
	"fmt"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// badge proves that a peer is a member: the member's key has signed the identity that the peer's connection has authenticated. Whoever else shows it has another identity.
type badge struct {
	_         struct{} `cbor:",toarray"`
	Member    uint16
	Signature []byte
}

// door is where members find out that they are such.
type door struct {
	Config
	self   rule.Peer // its place in the genesis; of no member, if it has no key
	domain sign.Domain
	up     *stm.Var[node.Chain] // nil until the node runs
}

func newDoor(c Config) (*door, error) {
	self, err := c.number()
	if err != nil && !c.Key.IsZero() && !c.Standby {
		return nil, err
	}
	if err != nil { // older peers know only the members of the genesis
		self, c.Key = len(c.Genesis.Keys), sign.PrivateKey{}
	}
	return &door{c, rule.Peer(self), sign.Domain{Kind: "member", Version: 1, Genesis: c.Genesis.Hash()}, stm.NewVar[node.Chain](nil)}, nil
}

// openWith makes an engine's Run open the door, and run tasks beside itself.
func (d *door) openWith(e *node.Engine, tasks ...func(context.Context) error) {
	if d.Key.Signer() != nil {
		d.Key = e.Key // the engine's has a timeout
	}
	run := e.Run
	e.Run = func(ctx context.Context, t *node.Tree) error {
		if err := stm.Do(ctx, func(tx *stm.Tx) error { d.up.Set(tx, t); return nil }); err != nil {
			return err
		}
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			for _, task := range tasks {
				s.Go("older peers", task)
			}
			return run(ctx, t)
		})
	}
}

// running waits until the node runs.
func (d *door) running(tx *stm.Tx) node.Chain {
	c := d.up.Get(tx)
	tx.Check(c != nil)
	return c
}

// badge is ours. Who has no key has none, and leaves it empty.
func (d *door) badge(ctx context.Context) (badge, error) {
	c, err := stm.Query(ctx, d.running)
	if err != nil || d.Key.IsZero() {
		return badge{}, err
	}
	signature, err := d.domain.SignContext(ctx, d.Key, []byte(c.Self()))
	return badge{Member: uint16(d.self), Signature: signature}, err
}

// admit is which member a peer is. Who shows another's badge, or none, is to blame.
func (d *door) admit(ctx context.Context, peer p2p.PeerID, b badge) (rule.Peer, error) {
	who := rule.Peer(b.Member)
	if int(who) >= len(d.Genesis.Keys) {
		return 0, d.blame(ctx, peer, fmt.Errorf("%w: it says that it is %v", ErrMember, who))
	}
	key, err := sign.ParsePublicKey(d.Genesis.Keys[who])
	if err == nil {
		err = d.domain.Verify(key, []byte(peer), b.Signature)
	}
	if err != nil {
		return 0, d.blame(ctx, peer, fmt.Errorf("%w: it says that it is %v: %w", ErrMember, who, err))
	}
	if who == d.self { // validly signed, so an operator's mistake
		return 0, d.blame(ctx, peer, p2p.Unproven(fmt.Errorf("%w: it runs with this node's key, that of member %v", ErrMember, who)))
	}
	return who, nil
}

// blame tells the node of a peer's violation, and returns it.
func (d *door) blame(ctx context.Context, peer p2p.PeerID, violation error) error {
	c, err := stm.Query(ctx, d.running)
	if err != nil {
		return err
	}
	c.Blame(ctx, peer, violation)
	return violation
}
