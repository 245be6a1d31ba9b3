package node

import (
	"context"
	"errors"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/stm"
)

// ErrNotNext says that a block does not stand on the end of the chain.
var ErrNotNext = errors.New("node: not the next block")

// Order agrees with its like on the next block, for good: then there are no forks, and no leaders by turn. A node that has one talks to peers by its sessions instead
// of chain-sync and block-fetch; all else is the same. Package order has some.
//
// An Order that votes with a key of the genesis should also have the method MemberKey() sign.PrivateKey.
// Its peers then always follow it, and notice if it loses its store ([ErrStoreLost]).
//
// Deprecated: Use [Engine], which hosted.New makes from any protocol of the consensus host.
type Order interface {
	// Name tells ways to make a chain apart: a store keeps to the one of its first start.
	Name() string
	// Run takes part until ctx ends; an error ends the node.
	Run(ctx context.Context, c Chain) error
	// Sessions are the protocols by which orders talk. They may begin before Run.
	Sessions() []Session
}

// Session is a protocol with both sides, neither of which returns nil while the peer is there.
// A session without Start is only served.
type Session struct {
	Protocol *table.Protocol
	Start    func(ctx context.Context, c p2p.Conn) error
	Serve    func(ctx context.Context, c p2p.Conn) error

	// Since is the first node-to-node version that has the protocol. The session is not opened with
	// older peers. Zero means all versions.
	Since uint16
	// Before is the first version that has a replacement for the protocol. The session is opened
	// only with older peers, but always served. Zero means no bound.
	Before uint16
	// MembersOnly opens the session only with peers that hold a key of the genesis, and with those
	// of version 4, which cannot prove it.
	MembersOnly bool
	// Optional is for a protocol that some peers since VersionHost lack. When the session ends, it is
	// opened again after a pause, and the others with that peer go on.
	Optional bool
}

// Past is a chain that can be read.
type Past interface {
	// Block is the chain's block of that number; chainsel.ErrNotFound if there is none.
	Block(ctx context.Context, number chain.BlockNo) (chain.Block, error)
}

// Chain is a node as its [Order] sees it.
type Chain interface {
	Past
	End
	Court
	// Self is the identity by which peers know the node.
	Self() p2p.PeerID
	// Make makes the next block out of what waits, leaving out what the ledger refuses. If the ledger
	// accepts no block at all, the result is an empty one that Check refuses.
	Make(ctx context.Context, slot chain.Slot) (chain.Block, error)
	// Check judges another's next block. An error refuses it: ErrNotNext, or the ledger's.
	Check(ctx context.Context, b chain.Block) error
	// Append puts a block at the end. The last ones may be gone after a power loss: then the order, which has them durably, appends the same again. One that is there already changes nothing; one in whose place another stands, or which comes too early, is
	// ErrNotNext; chainsel.ErrInvalid is the ledger's verdict.
	Append(ctx context.Context, b chain.Block) error
}

// Court hears of those who break the order's protocol.
type Court interface {
	// Blame tells of a peer. That bans it, unless err is marked by [p2p.Unproven].
	Blame(ctx context.Context, peer p2p.PeerID, err error)
	// Accuse tells of a member, and proves it. The first case of each is kept, durably, for [Node.Equivocations].
	Accuse(ctx context.Context, e *Equivocation) error
}

// End is where a chain goes on.
type End interface {
	// Tip is the end of the chain.
	Tip(tx *stm.Tx) chain.Tip
	// Waiting reports that there is a transaction for the next block.
	Waiting(tx *stm.Tx) bool
}
