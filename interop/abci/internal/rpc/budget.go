package rpc

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"sync"

	cometjson "github.com/cometbft/cometbft/libs/json"
	"github.com/cometbft/cometbft/rpc/jsonrpc/server"
	jsonrpc "github.com/cometbft/cometbft/rpc/jsonrpc/types"

	"github.com/synodkit/synod/sync/gate"
)

const (
	readsMax         = 4         // answers that are read from the store at a time
	unsentBytesMax   = 256 << 20 // of large answers that clients have not taken yet
	eventBytesMax    = 64 << 20  // of large events that are being sent
	smallAnswerBytes = 64 << 10
)

// answerBudget bounds the processors and the memory that the answers to all clients take.
type answerBudget struct {
	reads  *gate.Semaphore
	events *gate.Semaphore // bytes; apart from unsent, so that slow callers hold up no subscriber

	mutex  sync.Mutex
	unsent int // bytes
}

// chargedKey leads from a request's context to the bytes that it has been charged.
type chargedKey struct{}

// begin returns the context for one request or batch. Call sent once its answer is written.
func (b *answerBudget) begin(ctx context.Context) (_ context.Context, sent func()) {
	charged := new(int)
	return context.WithValue(ctx, chargedKey{}, charged), func() {
		b.mutex.Lock()
		defer b.mutex.Unlock()
		b.unsent -= *charged
	}
}

// charge admits an answer of any size while the limit has not been reached.
func (b *answerBudget) charge(ctx context.Context, bytes int) error {
	if bytes <= smallAnswerBytes {
		return nil
	}
	b.mutex.Lock()
	defer b.mutex.Unlock()
	if b.unsent >= unsentBytesMax {
		return fmt.Errorf("%d bytes of answers wait for their clients, limit is %d; try again, with fewer calls at once", b.unsent, unsentBytesMax)
	}
	b.unsent += bytes
	*ctx.Value(chargedKey{}).(*int) += bytes
	return nil
}

// sendEvent calls send once there is room for an event. It waits, because a subscriber cannot ask again.
func (b *answerBudget) sendEvent(ctx context.Context, bytes int, send func(context.Context) error) error {
	if bytes <= smallAnswerBytes {
		return send(ctx)
	}
	return b.events.With(ctx, min(bytes, eventBytesMax/readsMax), send) // no single client takes all
}

// stored is server.NewRPCFunc for a route that reads or encodes much. Its calls take turns.
func (b *answerBudget) stored(route any, params string) *server.RPCFunc {
	return b.wrap(route, params, func(ctx context.Context, call func(context.Context) error) error { return b.reads.With(ctx, 1, call) })
}

// large is like stored for a route that waits in a queue of its own. It takes no turn: the Cosmos SDK
// asks for blocks while it answers a Query.
func (b *answerBudget) large(route any, params string) *server.RPCFunc {
	return b.wrap(route, params, func(ctx context.Context, call func(context.Context) error) error { return call(ctx) })
}

// wrap encodes a route's result within run, and charges it. CometBFT's server takes the types of the
// parameters from the function's, so the wrapper is made by reflection.
func (b *answerBudget) wrap(route any, params string, run func(context.Context, func(context.Context) error) error) *server.RPCFunc {
	f := reflect.ValueOf(route)
	results := []reflect.Type{reflect.TypeFor[json.RawMessage](), reflect.TypeFor[error]()}
	wrapped := reflect.MakeFunc(reflect.FuncOf(slices.Collect(f.Type().Ins()), results, false), func(args []reflect.Value) []reflect.Value {
		var encoded json.RawMessage
		answer := func(ctx context.Context) (err error) {
			out := f.Call(args)
			if !out[1].IsNil() {
				return out[1].Interface().(error)
			}
			if encoded, err = cometjson.Marshal(out[0].Interface()); err != nil {
				return err
			}
			return b.charge(ctx, len(encoded))
		}
		ctx := args[0].Interface().(*jsonrpc.Context).Context()
		err := run(ctx, answer)
		if executing, ok := errors.AsType[*executingError](err); ok && executing.await(ctx) { // it holds no turn meanwhile
			err = run(ctx, answer)
		}
		return []reflect.Value{reflect.ValueOf(encoded), reflect.ValueOf(&err).Elem()}
	})
	return server.NewRPCFunc(wrapped.Interface(), params)
}
