package node

import (
	"context"
	"errors"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/txsubmission"
	"github.com/synodkit/synod/stm"
)

// PublicLane names the lane of the pool that a node's public clients share. No peer has this name.
const PublicLane = "public clients"

// txRelay exchanges pending transactions with peers. Each peer fills only its own lane of the pool.
type txRelay struct {
	cfg     *settings
	alerts  *alerts
	links   *links
	greeter *greeter
	pool    *mempool.Pool[any, any]

	txs *txsubmission.Client
}

// newTxs is what brings transactions, shared by the sessions with all peers: none is fetched from two at a time.
func (r *txRelay) newTxs() (*txsubmission.Client, error) {
	return txsubmission.NewClient(txsubmission.Config{
		Sink:       r.newSink,
		TxBytesMax: r.cfg.Mempool.TxBytesMax,
		Full:       func(err error) bool { return errors.Is(err, mempool.ErrFull) },
		Blame:      forgedTransaction,
		Retry:      func(err error) bool { return errors.Is(err, mempool.ErrRefused) },
		Tip:        func(tx *stm.Tx) chain.Tip { return r.pool.Snapshot(tx).Tip },
	})
}

func (r *txRelay) newSink(peer p2p.PeerID) txsubmission.Sink {
	sink := peerSink{r.pool.Lane(string(peer)), r.alerts, peer}
	if r.cfg.extensions.Describer == nil {
		return sink
	}
	return &rankedSink{peerSink: sink, links: r.links}
}

func (r *txRelay) serveTxs(ctx context.Context, c p2p.Conn) error {
	lane, err := stm.Query(ctx, r.pool.Lane(string(c.Peer)).Anew)
	if err != nil {
		c.Stream.Reset(p2p.CodeShutdown)
		return err
	}
	return txsubmission.Serve(ctx, c, relaySource{lane, r, c.Peer})
}

func (r *txRelay) pullTxs(ctx context.Context, peer p2p.PeerID) error {
	return r.links.initiate(ctx, peer, txsubmission.Protocol(), r.txs.Pull)
}

// forgedTransaction reports whether the pool's refusal convicts the peer. Other bytes that Parse
// refuses may be a transaction of a newer ledger.
func forgedTransaction(err error) bool {
	return errors.Is(err, mempool.ErrMalformed) && errors.Is(err, sign.ErrSignature)
}

// relaySource is the pool as a peer is told of it.
type relaySource struct {
	mempool.Lane[any, any]
	relay *txRelay
	peer  p2p.PeerID
}

var _ txsubmission.RelaySource = relaySource{}

// From counts public clients as local ones, whose transactions are never held back. A client that
// sends the same flood to all nodes would otherwise delay every other client.
func (s relaySource) From(tx *stm.Tx, ticket uint64) string {
	if lane := s.Lane.From(tx, ticket); lane != PublicLane {
		return lane
	}
	return ""
}

// Peers returns the number of peers that lengthen this peer's wait for its turn. A connection counts
// only if it leads to a node. For an essential peer only essential ones count, so that public peers
// cannot delay it.
func (s relaySource) Peers(tx *stm.Tx) (count int) {
	conduct := s.relay.links.conduct
	essential := conduct.essentialIn(tx, s.peer)
	for _, peer := range s.relay.cfg.Network.Connected(tx) {
		runsNode := s.relay.greeter.greetingOf(tx, peer).accepted
		if runsNode && (!essential || conduct.essentialIn(tx, peer)) {
			count++
		}
	}
	return count
}

// peerSink is a peer's lane into the pool, which warns of transactions that the ledger cannot parse.
type peerSink struct {
	mempool.Lane[any, any]
	alerts *alerts
	peer   p2p.PeerID
}

func (s peerSink) Offer(ctx context.Context, raw []byte) error {
	err := s.Lane.Offer(ctx, raw)
	if errors.Is(err, mempool.ErrMalformed) && !forgedTransaction(err) {
		s.alerts.warn(ctx, "transaction", PeerEvent{Kind: Disagreed, Peer: s.peer, Err: fmt.Errorf("node: the peer may run another version of the ledger: %w", err)})
	}
	return err
}
