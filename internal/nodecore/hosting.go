package nodecore

import (
	"context"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/trace"
)

// NameSuffix follows the protocol's name in the name of an engine whose rules hosted.Config.BFTChain changes.
// That name is stored, and compared in the handshake.
const NameSuffix = "+bftchain"

// Hosting is a BFT protocol for a core. For a *Hosting, hosted.New makes an engine that needs no network and no
// proofs, so the protocol may be a program's wrapper. A hosted.Config.Idle of 0 then rests for ever.
type Hosting struct {
	host.Protocol

	// These are as in host.Config.
	RequireState bool
	Blame        func(ctx context.Context, peer string, violation error)
	Evidence     func(ctx context.Context, e host.Evidence)

	Clock trace.Tracer[error] // a proposal is ahead of this node's clock

	// hosted.New sets these.
	Replica *host.Replica
	Started func(*stm.Tx) bool // reports whether the replica's application has its chain
}
