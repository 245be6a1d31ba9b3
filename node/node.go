package node

import (
	"context"
	"errors"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/node/light"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/account"
	"github.com/synodkit/synod/p2p/blockfetch"
	"github.com/synodkit/synod/p2p/governor"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

func (n *assembly) Bodies() *blockfetch.Client { return n.forkSync.bodies }

func (n *assembly) Health() *health.Monitor { return n.cfg.Health }

func (n *assembly) Violations(tx *stm.Tx) []*p2p.Violation { return n.cfg.Peers.Violations(tx) }

func (n *assembly) Rollbacks(tx *stm.Tx) uint64 { return n.view.chain.Stats(tx).Rollbacks }

func (n *assembly) Forged(tx *stm.Tx) uint64 { return n.proposer.forged.Get(tx) }

func (n *assembly) Sessions(tx *stm.Tx) []peers.Key { return n.links.sessions.Open(tx) }

func (n *assembly) Accounts() *account.Accounts { return n.links.accounts }

// contained keeps a peer's trouble from ending the scope: everything but a panic, which is a fault of this program.
func contained(err error) error {
	var crash *registry.PanicError
	if errors.As(err, &crash) || errors.Is(err, registry.ErrGoexit) {
		return err
	}
	return nil
}

func (n *assembly) Tip(tx *stm.Tx) chain.Tip { return n.view.Tip(tx) }

func (n *assembly) Peers(tx *stm.Tx) []p2p.PeerID { return n.follower.Peers(tx) }

func (n *assembly) Known(tx *stm.Tx) []governor.Peer { return n.discovery.Known(tx) }

func (n *assembly) RTT(tx *stm.Tx, peer p2p.PeerID) (time.Duration, bool) {
	return n.follower.RTT(tx, peer)
}

func (n *assembly) Certificate(ctx context.Context, height chain.BlockNo) (c light.Certificate, err error) {
	return n.prover.Certificate(ctx, height)
}

func (n *assembly) Transition(ctx context.Context, after chain.BlockNo) (light.Certificate, error) {
	return n.prover.Transition(ctx, after)
}

func (n *assembly) ClockOffset(tx *stm.Tx) time.Duration { return n.clock.ClockOffset(tx) }

func (n *assembly) Equivocations(tx *stm.Tx) (all []*Equivocation) {
	return n.evidence.Equivocations(tx)
}

func (n *assembly) Finalized(tx *stm.Tx) chain.Tip { return n.view.Finalized(tx) }

func (n *assembly) Learn(ctx context.Context, addr string) error { return n.discovery.Learn(ctx, addr) }

func (n *assembly) Epoch(tx *stm.Tx) ledger.Epoch { return n.view.Epoch(tx) }

func (n *assembly) Chain() *chainsel.Chain[any] { return n.view.chain }

func (n *assembly) Pool() *mempool.Pool[any, any] { return n.usersPool }
