package api

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"

	"github.com/synodkit/synod/chain"
)

// slowReceipts has every transaction in a block, whose read waits for the disk.
type slowReceipts struct {
	Node
	reads atomic.Int32
	disk  chan struct{}
}

func (*slowReceipts) Submit(context.Context, []byte) (chain.Hash, error) {
	return chain.Hash{}, &InvalidError{&IncludedError{Tx: Tx{Stage: Included, Block: new(Place)}}}
}

func (*slowReceipts) HasReceipts() bool { return true }

func (n *slowReceipts) Result(context.Context, Tx) (*Result, error) {
	n.reads.Add(1)
	<-n.disk
	return new(Result), nil
}

func TestReplaysReadFewBlocksAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const replays = 64
		n := &slowReceipts{disk: make(chan struct{})}
		h := NewHandler(n, Extra{Metrics: http.NotFoundHandler(), Public: true})
		for range replays {
			r := httptest.NewRequest(http.MethodPost, "/tx", strings.NewReader("\x81\x01"))
			r.Header.Set("Content-Type", binaryType)
			go h.ServeHTTP(httptest.NewRecorder(), r)
			synctest.Wait()
		}
		assert.EqualValues(t, turnsMax, n.reads.Load())
		close(n.disk)
		synctest.Wait()
		assert.EqualValues(t, replays, n.reads.Load())
	})
}
