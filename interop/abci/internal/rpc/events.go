package rpc

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"sync"

	pb "github.com/cometbft/cometbft/api/cometbft/abci/v1"
	cometjson "github.com/cometbft/cometbft/libs/json"
	"github.com/cometbft/cometbft/types"

	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/interop/abci/internal/events"
)

// notification is what a subscriber can receive. Its parts are computed once, when first needed.
type notification struct {
	kind       string // the value of tm.event
	attributes func() map[string][]string
	data       func() (json.RawMessage, error)
}

// newNotification takes pairs of a reserved tag and its value, which no application can override.
func newNotification[T any](kind string, value T, emitted []pb.Event, reserved ...string) notification {
	return notification{
		kind: kind,
		attributes: sync.OnceValue(func() map[string][]string {
			attributes := events.Attributes(emitted)
			for pair := range slices.Chunk(append(reserved, types.EventTypeKey, kind), 2) {
				attributes[pair[0]] = pair[1:]
			}
			return attributes
		}),
		data: sync.OnceValues(func() (json.RawMessage, error) {
			return cometjson.Marshal(struct {
				Type  string `json:"type"`
				Value T      `json:"value"`
			}{"tendermint/event/" + kind, value})
		}),
	}
}

// checkEventKind refuses a query that could never match, such as one for votes.
func checkEventKind(q events.Query) error {
	kinds := []string{types.EventNewBlock, types.EventNewBlockHeader, types.EventNewBlockEvents, types.EventTx, types.EventValidatorSetUpdates}
	if !slices.ContainsFunc(kinds, func(kind string) bool { return q.Allows(types.EventTypeKey, kind) }) {
		return fmt.Errorf("%w: query %v; tm.event is one of %v", blocks.ErrUnsupported, q, kinds)
	}
	return nil
}

// newBlockJSON is CometBFT's EventDataNewBlock with finalizeJSON.
type newBlockJSON struct {
	Block   *types.Block  `json:"block"`
	BlockID types.BlockID `json:"block_id"`
	Result  finalizeJSON  `json:"result_finalize_block"`
}

// notifications returns those of a stored block, in CometBFT's order.
func (r *Server) notifications(height int64) ([]notification, error) {
	b, err := r.showBlock(height)
	if err != nil {
		return nil, err
	}
	response, err := r.Blocks.ResponseAt(height)
	if err != nil {
		return nil, err
	}
	summary := blockEventsJSON{Height: height, Events: response.Events, NumTxs: int64(len(b.Block.Txs))}
	all := []notification{
		newNotification(types.EventNewBlock, newBlockJSON{b.Block, b.BlockID, finalizeJSON(showResults(height, response))}, response.Events),
		newNotification(types.EventNewBlockHeader, types.EventDataNewBlockHeader{Header: b.Block.Header}, nil),
		newNotification(types.EventNewBlockEvents, summary, response.Events),
	}
	for i, tx := range b.Block.Txs {
		result := pb.TxResult{Height: height, Index: uint32(i), Tx: tx, Result: *response.TxResults[i]}
		all = append(all, newNotification(types.EventTx, txEventJSON{TxResult: result}, result.Result.Events,
			types.TxHashKey, fmt.Sprintf("%X", tx.Hash()), types.TxHeightKey, strconv.FormatInt(height, 10)))
	}
	if updates := blocks.ShowValidators(response.ValidatorUpdates); len(updates) > 0 {
		all = append(all, newNotification(types.EventValidatorSetUpdates, types.EventDataValidatorSetUpdates{ValidatorUpdates: updates}, nil))
	}
	return all, nil
}

// notificationCache lets the subscribers that keep up share the work on the newest block.
type notificationCache struct {
	mutex  sync.Mutex
	height int64
	load   func() ([]notification, error)
}

func (c *notificationCache) get(height int64, read func(int64) ([]notification, error)) ([]notification, error) {
	load := sync.OnceValues(func() ([]notification, error) { return read(height) })
	c.mutex.Lock()
	if height > c.height {
		c.height, c.load = height, load
	} else if height == c.height {
		load = c.load
	}
	c.mutex.Unlock()
	return load()
}
