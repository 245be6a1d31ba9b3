package txpool

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"

	pb "github.com/cometbft/cometbft/api/cometbft/abci/v1"

	"github.com/synodkit/synod/internal/trust"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/interop/abci/internal/blockstore"
	"github.com/synodkit/synod/interop/abci/internal/socket"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/sync/gate"
)

const (
	// repeatWindow is for how many blocks a successful transaction is refused, so that late gossip
	// does not run it twice.
	repeatWindow = 1000

	clientPlaces = 32 // in the queue for CheckTx; a client brings one transaction, and a peer a batch
)

// Clients recognize these by CometBFT's words.
var (
	ErrFull    = errors.New("mempool is full")
	errKnownTx = errors.New("tx already exists in cache")
)

// Entry is a transaction in the pool.
type Entry struct {
	Sequence uint64 // from 1, in order of arrival
	Raw      []byte
	hash     blockstore.TxHash
	gas      int64
	From     p2p.PeerID
}

// Limits has the fields of abci.MempoolConfig, with the defaults filled in.
type Limits struct {
	TxsMax, BytesMax, TxBytesMax int
	NoRecheck, NoBroadcast       bool
}

// Config names all that a pool uses.
type Config struct {
	Limits  Limits
	Blocks  blockstore.Store // only read
	View    *blockstore.View // only read
	App     *socket.Client
	ClassOf func(context.Context, p2p.PeerID) trust.Class
}

// Pool holds the transactions that CheckTx has accepted, in order of arrival.
type Pool struct {
	config  Config
	entries *stm.Var[[]Entry] // only appended to, or replaced

	bypassed stm.Var[bool]

	publicQueue, lightQueue, clientQueue *gate.Semaphore // see InTurnOf

	queue    *gate.Semaphore // see inTurn
	lock     *gate.Semaphore // for CheckTx, Commit and the fields below
	known    map[blockstore.TxHash]bool
	bytes    int
	sequence uint64
}

// New returns an empty pool.
func New(c Config) *Pool {
	return &Pool{
		config: c, entries: stm.NewVar[[]Entry](nil).Label("abci.mempool"),
		publicQueue: gate.NewSemaphore(1),
		lightQueue:  gate.NewSemaphore(1),
		clientQueue: gate.NewSemaphore(clientPlaces),
		queue:       gate.NewSemaphore(1), lock: gate.NewSemaphore(1), known: map[blockstore.TxHash]bool{},
	}
}

// Entries returns the transactions, oldest first. The caller must not modify them.
func (p *Pool) Entries(tx *stm.Tx) []Entry { return p.entries.Get(tx) }

// Load is like Entries, outside a transaction.
func (p *Pool) Load(ctx context.Context) []Entry { return p.entries.Load(ctx) }

// Bypassed reports whether the last block took no transaction from this pool. It is false after a start.
func (p *Pool) Bypassed(tx *stm.Tx) bool { return p.bypassed.Get(tx) }

// inTurn runs a check under the lock. Clients and peers queue before the lock, so that Commit waits
// for one of them at most, and the others need no recheck.
func (p *Pool) inTurn(ctx context.Context, check func(context.Context) error) error {
	return p.queue.With(ctx, 1, func(ctx context.Context) error { return p.lock.With(ctx, 1, check) })
}

// InTurnOf is like inTurn, but all public peers together have one place in the queue, as have all light
// validators, and all clients have clientPlaces. A client has no ID.
func (p *Pool) InTurnOf(ctx context.Context, from p2p.PeerID, check func(context.Context) error) error {
	places := p.publicQueue
	switch class := p.config.ClassOf(ctx, from); {
	case from == "":
		places = p.clientQueue
	case class == trust.Light:
		places = p.lightQueue
	case class == trust.Trusted:
		return p.inTurn(ctx, check)
	}
	return places.With(ctx, 1, func(ctx context.Context) error { return p.inTurn(ctx, check) })
}

// admission is the outcome for one transaction: an error, or else the application's verdict.
type admission struct {
	verdict pb.CheckTxResponse
	Err     error
}

// Add returns the application's verdict and the height at which it was given.
func (p *Pool) Add(ctx context.Context, raw []byte, from p2p.PeerID) (pb.CheckTxResponse, int64, error) {
	outcomes, height, err := p.AddAll(ctx, [][]byte{raw}, from)
	if err != nil {
		return pb.CheckTxResponse{}, 0, err
	}
	return outcomes[0].verdict, height, outcomes[0].Err
}

// AddAll checks transactions in one exchange with the application. The outcomes end with the first
// that finds the pool full, since the later ones may depend on it.
func (p *Pool) AddAll(ctx context.Context, txs [][]byte, from p2p.PeerID) (outcomes []admission, height int64, err error) {
	err = p.InTurnOf(ctx, from, func(ctx context.Context) error {
		s := p.config.View.Load(ctx)
		var candidates []Entry
		var positions []int
		room := capacityOf(s)
		for i, raw := range txs {
			e := Entry{Raw: raw, hash: sha256.Sum256(raw), From: from}
			err := p.admissible(e, room, s.Height)
			outcomes = append(outcomes, admission{Err: err})
			if errors.Is(err, ErrFull) {
				break
			} else if err == nil {
				p.known[e.hash], p.bytes = true, p.bytes+len(raw)
				candidates, positions = append(candidates, e), append(positions, i)
			}
		}
		verdicts, err := p.check(pb.CHECK_TX_TYPE_CHECK, candidates)
		var accepted []Entry
		for i, e := range candidates {
			o := &outcomes[positions[i]]
			o.Err = err
			if err == nil {
				if o.verdict, e.gas = verdicts[i], verdicts[i].GasWanted; o.verdict.IsOK() {
					o.Err = room.check(e)
				}
			}
			if o.Err != nil || o.verdict.IsErr() {
				delete(p.known, e.hash)
				p.bytes -= len(e.Raw)
				continue
			}
			p.sequence++
			e.Sequence = p.sequence
			accepted = append(accepted, e)
		}
		height = s.Height
		if len(accepted) > 0 {
			p.entries.Store(ctx, append(p.entries.Load(ctx), accepted...))
		}
		return nil
	})
	return outcomes, height, err
}

func (p *Pool) check(kind pb.CheckTxType, entries []Entry) ([]pb.CheckTxResponse, error) {
	if len(entries) == 0 {
		return nil, nil
	}
	if kind == pb.CHECK_TX_TYPE_RECHECK && p.config.Limits.NoRecheck {
		return make([]pb.CheckTxResponse, len(entries)), nil
	}
	return p.config.App.CheckTx(kind, RawTxs(entries)...)
}

func (p *Pool) admissible(e Entry, room capacity, height int64) error {
	if p.known[e.hash] {
		return errKnownTx
	}
	limits := p.config.Limits
	room.bytes = min(room.bytes, int64(min(limits.TxBytesMax, limits.BytesMax))+blocks.TxOverhead)
	if err := room.check(e); err != nil {
		return err
	}
	switch at, err := p.config.Blocks.PositionOf(e.hash); {
	case err == nil && !at.Failed && height-at.Height < repeatWindow:
		return fmt.Errorf("%w: it is in block %d", errKnownTx, at.Height)
	case err != nil && !errors.Is(err, store.ErrNotFound):
		return err
	case len(p.known) >= limits.TxsMax || len(e.Raw) > limits.BytesMax-p.bytes:
		return fmt.Errorf("%w: %d transactions of %d bytes, limits are %d and %d", ErrFull, len(p.known), p.bytes, limits.TxsMax, limits.BytesMax)
	}
	return nil
}

// capacity is the room in a block. Negative gas is no limit.
type capacity struct{ bytes, gas int64 }

func capacityOf(s blocks.State) capacity {
	return capacity{s.TxRoom(s.Version), s.ConsensusParams().Block.MaxGas}
}

func (c capacity) check(e Entry) error {
	if limit := c.bytes - blocks.TxOverhead; int64(len(e.Raw)) > limit {
		return fmt.Errorf("tx too large: %d bytes, limit is %d", len(e.Raw), limit)
	}
	if c.gas >= 0 && (e.gas < 0 || e.gas > c.gas) {
		return fmt.Errorf("tx wants %d gas, limit is 0 to %d", e.gas, c.gas)
	}
	return nil
}

// Reap returns the oldest transactions that fit into the next block.
func (p *Pool) Reap(ctx context.Context, s blocks.State) (txs [][]byte) {
	room := capacityOf(s)
	if s.Version >= 2 && s.ConsensusParams().Block.MaxBytes == -1 { // the application chooses from the whole pool
		room.bytes = 1 << 30 // a request has at most 2 GB
	}
	for _, e := range p.entries.Load(ctx) {
		if room.check(e) != nil || len(txs) == blocks.BlockTxsMax {
			break
		}
		room.bytes -= int64(len(e.Raw) + blocks.TxOverhead)
		if room.gas >= 0 {
			room.gas -= e.gas
		}
		txs = append(txs, e.Raw)
	}
	return txs
}

// Update calls commit while no CheckTx runs, drops a block's transactions and rechecks the others.
func (p *Pool) Update(ctx context.Context, included [][]byte, commit func() error) error {
	return p.lock.With(ctx, 1, func(ctx context.Context) error {
		if err := commit(); err != nil {
			return err
		}
		before := len(p.known)
		for _, raw := range included {
			delete(p.known, sha256.Sum256(raw))
		}
		p.bypassed.Store(ctx, len(p.known) == before)
		rest := slices.DeleteFunc(slices.Clone(p.entries.Load(ctx)), func(e Entry) bool { return !p.known[e.hash] })
		verdicts, err := p.check(pb.CHECK_TX_TYPE_RECHECK, rest)
		if err != nil {
			return err
		}
		var kept []Entry
		room := capacityOf(p.config.View.Load(ctx))
		p.bytes = 0
		for i, e := range rest {
			if verdicts[i].IsOK() && room.check(e) == nil {
				kept, p.bytes = append(kept, e), p.bytes+len(e.Raw)
			} else {
				delete(p.known, e.hash)
			}
		}
		p.entries.Store(ctx, kept)
		return nil
	})
}

// RawTxs returns the bytes of each entry.
func RawTxs(entries []Entry) [][]byte {
	txs := make([][]byte, len(entries))
	for i, e := range entries {
		txs[i] = e.Raw
	}
	return txs
}
