package abci

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"

	pb "github.com/cometbft/cometbft/api/cometbft/abci/v1"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/store"
)

// The keys of the store, beside those of package host. Numbers are 8 bytes, big-endian.
const (
	identityKey   = "abci/identity"
	tipKey        = "abci/tip"        // the last state; written after all else of its decision
	commitKey     = "abci/commit"     // whether Commit is due; only for an application that reports blocks early
	inDoubtKey    = "abci/doubt"      // exists while the application has not answered the Commit of the last block
	checkpointKey = "abci/checkpoint" // the decision that state sync has reached
	retainKey     = "abci/retain"     // the application's last retain_height other than 0
	voteKey       = "abci/vote"       // this node's last vote with an extension
	signedKeys    = "abci/signed/"    // by public key, in hexadecimal: signedHeader
	payloadKeys   = "abci/payload/"   // by decision
	stateKeys     = "abci/state/"     // by height: the state after that block
	responseKeys  = "abci/response/"  // by height: FinalizeBlockResponse without its transaction results
	resultKeys    = "abci/result/"    // by height and index: ExecTxResult
	epochKeys     = "abci/epoch/"     // by number; never pruned
	changeKeys    = "abci/change/"    // by number: an epochChange in place of the epoch; never pruned
	txKeys        = "abci/tx/"        // by hash: txPosition

	storeVersion   = 1
	flushBytes     = 8 << 20
	deletesMax     = 4096 // in one batch
	resultBytesMax = store.BatchBytesMax - 1<<20
)

func keyOf[N int64 | uint64](prefix string, numbers ...N) []byte {
	key := []byte(prefix)
	for _, n := range numbers {
		key = binary.BigEndian.AppendUint64(key, uint64(n))
	}
	return key
}

type txHash = [sha256.Size]byte

func txKey(hash txHash) []byte { return append([]byte(txKeys), hash[:]...) }

type txPosition struct {
	_             struct{} `cbor:",toarray"`
	Height, Index int64
	Failed        bool
}

func load[T any](st store.Store, key []byte) (record T, err error) {
	raw, err := st.Get(key)
	if err == nil {
		err = chain.Unmarshal(raw, &record)
	}
	return record, err
}

// writer queues writes in order, in as many batches as they need. It keeps the first error.
type writer struct {
	store store.Store
	batch *store.Batch
	err   error
}

func (w *writer) put(ctx context.Context, key, value []byte) {
	if w.batch.SizeBytes()+len(value) > flushBytes {
		w.err = w.flush(ctx, store.Queued)
	}
	w.batch.PutShared(key, value)
}

func (w *writer) delete(ctx context.Context, key []byte) {
	if w.batch.Len() >= deletesMax {
		w.err = w.flush(ctx, store.Queued)
	}
	w.batch.Delete(key)
}

func (w *writer) putProto(ctx context.Context, key []byte, m interface{ Marshal() ([]byte, error) }) {
	raw, err := m.Marshal()
	w.err = cmp.Or(w.err, err)
	w.put(ctx, key, raw)
}

// putState records the state after a block, the genesis or a snapshot.
func (w *writer) putState(ctx context.Context, s state) {
	if s.EpochFirst == s.Decision+1 {
		w.putEpoch(ctx, s.Epoch, s.epoch(), s.Last)
	}
	raw := encode(s)
	w.put(ctx, keyOf(stateKeys, s.Height), raw)
	w.put(ctx, []byte(tipKey), raw)
}

// putResults stores what a block has led to. A failed repeat of a transaction does not hide its
// success. The block is decided, so what is too large to store is left out and reported.
func (w *writer) putResults(ctx context.Context, b block, r pb.FinalizeBlockResponse, report func(error)) {
	succeeded := map[txHash]bool{}
	for i, result := range r.TxResults {
		if size := result.Size(); size > resultBytesMax {
			report(fmt.Errorf("abci: result %d of block %d has %d bytes, limit is %d; storing only its code and gas", i, b.Height, size, resultBytesMax))
			result = &pb.ExecTxResult{Code: result.Code, GasWanted: result.GasWanted, GasUsed: result.GasUsed}
		}
		w.putProto(ctx, keyOf(resultKeys, b.Height, int64(i)), result)
		hash := sha256.Sum256(b.Txs[i])
		if !result.IsErr() {
			succeeded[hash] = true
		} else if earlier, err := load[txPosition](w.store, txKey(hash)); succeeded[hash] || err == nil && !earlier.Failed && earlier.Height < b.Height {
			continue
		}
		w.put(ctx, txKey(hash), encode(txPosition{Height: b.Height, Index: int64(i), Failed: result.IsErr()}))
	}
	r.TxResults = nil
	if size := r.Size(); size > resultBytesMax {
		report(fmt.Errorf("abci: the events of block %d have %d bytes, limit is %d; they are not stored", b.Height, size, resultBytesMax))
		r.Events = nil
	}
	w.putProto(ctx, keyOf(responseKeys, b.Height), &r)
}

func (w *writer) flush(ctx context.Context, d store.Durability) error {
	batch := w.batch
	if w.batch = new(store.Batch); w.err != nil {
		return w.err
	}
	ticket, err := w.store.Apply(ctx, batch, d)
	if err != nil {
		return err
	}
	return ticket.Wait(ctx)
}

// blockStore holds blocks, their results and the states after them.
type blockStore struct{ store.Store }

func (bs blockStore) writer() *writer { return &writer{store: bs.Store, batch: new(store.Batch)} }

func (bs blockStore) stateAt(height int64) (state, error) {
	s, err := load[state](bs, keyOf(stateKeys, height))
	if err != nil {
		err = fmt.Errorf("block %d: %w", height, err)
	}
	return s, err
}

// blockAt returns a block and the states around it.
func (bs blockStore) blockAt(height int64) (b block, before, after state, err error) {
	before, err1 := bs.stateAt(height - 1)
	after, err2 := bs.stateAt(height)
	if err = cmp.Or(err2, err1); err == nil {
		b, err = bs.blockOf(after)
	}
	return b, before, after, err
}

func (bs blockStore) blockOf(after state) (block, error) {
	payload, err := bs.Get(keyOf(payloadKeys, after.Decision))
	if err != nil {
		return block{}, fmt.Errorf("block %d: %w", after.Height, err)
	}
	b, err := decodeBlock(payload)
	b.hash = after.Hash
	return b, err
}

// positionOf returns the last success of a transaction, or else its last failure, or store.ErrNotFound.
func (bs blockStore) positionOf(hash txHash) (txPosition, error) {
	return load[txPosition](bs, txKey(hash))
}

// resultIn returns the result of a transaction in one block, or store.ErrNotFound.
func (bs blockStore) resultIn(height int64, tx []byte) (result pb.ExecTxResult, _ error) {
	b, _, _, err := bs.blockAt(height)
	if err != nil {
		return result, err
	}
	for i := range b.Txs {
		if bytes.Equal(b.Txs[i], tx) {
			raw, err := bs.Get(keyOf(resultKeys, height, int64(i)))
			if err == nil {
				err = result.Unmarshal(raw)
			}
			return result, err
		}
	}
	return result, store.ErrNotFound
}

// firstStates returns the two oldest states from a height on, or as many as there are.
func (bs blockStore) firstStates(from int64) (states []state, _ error) {
	for e, err := range bs.Scan(keyOf(stateKeys, from), keyOf(stateKeys, ^uint64(0))) {
		var s state
		if err == nil {
			err = chain.Unmarshal(e.Value, &s)
		}
		if states = append(states, s); err != nil || len(states) == 2 {
			return states, err
		}
	}
	return states, nil
}

// deleteBlock deletes the block that led to a state, and the fillers up to the next one. That may
// take several batches, so the state goes last, and a call after a crash deletes the rest.
func (bs blockStore) deleteBlock(ctx context.Context, s, next state) error {
	b, err := bs.blockOf(s)
	if err != nil && !errors.Is(err, store.ErrNotFound) { // a genesis or a snapshot has none
		return err
	}
	w := bs.writer()
	for i, tx := range b.Txs {
		key := txKey(sha256.Sum256(tx))
		if at, err := load[txPosition](bs, key); err == nil && at.Height == s.Height {
			w.delete(ctx, key)
		}
		w.delete(ctx, keyOf(resultKeys, s.Height, int64(i)))
	}
	for e, err := range bs.Scan(keyOf(payloadKeys, s.Decision), keyOf(payloadKeys, next.Decision)) {
		if err != nil {
			return err
		}
		w.delete(ctx, e.Key)
	}
	w.delete(ctx, keyOf(responseKeys, s.Height))
	w.delete(ctx, keyOf(stateKeys, s.Height))
	return w.flush(ctx, store.Queued)
}
