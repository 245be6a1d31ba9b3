package txsubmission

import (
	"context"
	"fmt"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/gate"
)

// Sink is what takes the transactions of one peer. mempool.Lane is one.
type Sink interface {
	// Has says that a transaction need not be fetched.
	Has(tx *stm.Tx, id chain.Hash) bool
	// Room says that so many bytes would fit, of one transaction or of several. It is asked for at most Config.TxBytesMax, and must
	// come to be true for that, or the session rests for ever.
	Room(tx *stm.Tx, bytes int) bool
	// Offer takes a transaction, or says why not.
	Offer(ctx context.Context, raw []byte) error
}

// BatchSink is a [Sink] that sees the transactions of a reply before each is offered, up to 256 at a
// time, so that it can verify their signatures together.
type BatchSink interface {
	VerifyBatch(raws [][]byte)
}

// ForgetfulSink is a [Sink] that remembers only the latest transactions of the chain. mempool.Lane is one.
// A refused transaction is retried only within one generation, or it could enter again after its own block.
type ForgetfulSink interface {
	// Generation changes before the sink forgets or skips a transaction that was included since the last change.
	Generation(tx *stm.Tx) uint64
}

// Config is what a Client needs of the node. The fields without a default are needed.
type Config struct {
	Sink  func(peer p2p.PeerID) Sink
	Full  func(err error) bool // Offer's error: it was for want of room, and the transaction is offered again once there is
	Blame func(err error) bool // Offer's error: only a dishonest peer sends such a transaction

	// Retry reports whether Offer's error may pass once the node has caught up with the peer. Such a
	// transaction is offered again when Tip has changed. Set both or neither; by default nothing is retried.
	Retry func(err error) bool
	// Tip returns the block on whose state the sinks judge transactions.
	Tip func(tx *stm.Tx) chain.Tip

	TxBytesMax int           // the sink's largest: larger ones are passed over; default and at most TxBytesMax
	BytesMax   int           // announced bytes a request; default and at most RequestBytesMax; one transaction is always allowed
	LeaseFor   time.Duration // after this others may ask for what a peer still owes, default 2 s
	PauseMax   time.Duration // the longest pause after transactions that were of no use, default 1 s
}

const (
	leaseDefault = 2 * time.Second
	pauseDefault = time.Second
)

// Client is the pulling side of a node, shared by its sessions.
type Client struct {
	cfg    Config
	leases *gate.Leases[chain.Hash] // of requests under way, at most one a session; when its time is over others may bring the transactions too
	// decide finds and leases what to ask for next. A field, so that tests can plant decisions that would be wrong.
	decide func(p *pull, tx *stm.Tx) plan

	essentialLeases *gate.Leases[chain.Hash] // in place of leases, for sessions with essential peers
}

// NewClient makes a client. The error names the first field that is missing or out of range.
func NewClient(cfg Config) (*Client, error) {
	if cfg.TxBytesMax == 0 {
		cfg.TxBytesMax = TxBytesMax
	}
	if cfg.BytesMax == 0 {
		cfg.BytesMax = RequestBytesMax
	}
	if cfg.LeaseFor == 0 {
		cfg.LeaseFor = leaseDefault
	}
	if cfg.PauseMax == 0 {
		cfg.PauseMax = pauseDefault
	}
	for _, f := range []struct {
		name string
		bad  bool
	}{
		{"Sink", cfg.Sink == nil}, {"Full", cfg.Full == nil}, {"Blame", cfg.Blame == nil},
		{"Retry", cfg.Retry == nil && cfg.Tip != nil}, {"Tip", cfg.Tip == nil && cfg.Retry != nil},
		{"TxBytesMax", cfg.TxBytesMax < 1 || cfg.TxBytesMax > TxBytesMax},
		{"BytesMax", cfg.BytesMax < 1 || cfg.BytesMax > RequestBytesMax},
		{"LeaseFor", cfg.LeaseFor < 0}, {"PauseMax", cfg.PauseMax < 0},
	} {
		if f.bad {
			return nil, fmt.Errorf("txsubmission: Config.%s is missing or out of range", f.name)
		}
	}
	return &Client{
		cfg: cfg, decide: (*pull).decide,
		leases:          gate.NewLeases[chain.Hash]("txsubmission.leases"),
		essentialLeases: gate.NewLeases[chain.Hash]("txsubmission.essentialLeases"),
	}, nil
}
