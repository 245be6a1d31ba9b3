package rpc

import (
	"context"
	"crypto/sha256"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	jsonrpc "github.com/cometbft/cometbft/rpc/jsonrpc/types"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/stm"
)

func TestArgumentsOutOfRangeAreRefused(t *testing.T) {
	c, call := newTestChain(t), new(jsonrpc.Context)
	c.commit("first")
	c.commit("second")
	require.NoError(t, errorOf(c.blockchain(call, 1, 2)))
	require.ErrorContains(t, errorOf(c.blockchain(call, -1, 2)), "minHeight is -1")
	require.ErrorContains(t, errorOf(c.blockchain(call, 2, 1)), "minHeight is 2 and maxHeight 1")
	c.index.height.Store(t.Context(), 2)
	require.ErrorContains(t, errorOf(c.blockByHash(call, []byte{1})), "hash has 1 bytes")
	require.ErrorContains(t, errorOf(c.tx(call, []byte{1}, false)), "hash has 1 bytes")
	require.ErrorContains(t, errorOf(c.validators(call, nil, new(0), nil)), "page is 0")
	require.ErrorContains(t, errorOf(c.validators(call, nil, new(2), nil)), "page is 2")
	require.ErrorContains(t, errorOf(c.blockSearch(call, "block.height=1", nil, nil, "up")), `order_by is "up"`)
}

func TestLargeGenesisComesOnlyInChunks(t *testing.T) {
	raw := make([]byte, genesisChunkBytes+1)
	genesis := genesisRoutes(func() ([]byte, error) { return raw, nil })
	require.ErrorContains(t, errorOf(genesis.whole(nil)), "use genesis_chunked")
	last, err := genesis.chunk(nil, 1)
	require.NoError(t, err)
	require.Equal(t, "AA==", last.Data)
	for _, number := range []int{-1, 2} {
		require.ErrorContains(t, errorOf(genesis.chunk(nil, number)), "want 0 to 1")
	}
}

func TestTransactionIsHiddenUntilItsCommit(t *testing.T) {
	c := newTestChain(t)
	before := c.commit("first")
	c.commit("second")
	hash := sha256.Sum256([]byte("second"))
	require.NoError(t, errorOf(c.client.Tx(t.Context(), hash[:], false)))
	c.View.Publish(t.Context(), before)
	require.ErrorContains(t, errorOf(c.client.Tx(t.Context(), hash[:], false)), "not found")
}

func TestNodeThatStartsOrStopsServesNoClient(t *testing.T) {
	c := newTestChain(t)
	c.Started = func(context.Context) bool { return false }
	answer := httptest.NewRecorder()
	c.Handler(nil).ServeHTTP(answer, httptest.NewRequest("GET", "/health", nil))
	require.Equal(t, http.StatusServiceUnavailable, answer.Code)

	ended, cancel := context.WithCancel(t.Context())
	cancel()
	require.NoError(t, c.RunWebsockets(ended))
	require.ErrorIs(t, stm.Do(t.Context(), c.websockets.enter), errStopping)
}

func TestCommitNeedsASignedHeaderAndAQuorum(t *testing.T) {
	c := newTestChain(t)
	s := c.commit("first")
	signed := [][]byte{make([]byte, sign.SignatureBytes)}
	require.ErrorIs(t, errorOf(c.showCommit(1, signed)), blocks.ErrUnsupported)
	s.Version = 2
	c.publish(c.Blocks.Writer(), s)
	require.NoError(t, errorOf(c.showCommit(1, signed)))
	require.ErrorContains(t, errorOf(c.showCommit(1, [][]byte{nil})), "signed by power 0 of 1")
}

func TestListOfRoutesEscapesTheHost(t *testing.T) {
	request := httptest.NewRequest("GET", "/", nil)
	request.Host = `"><b>`
	answer := httptest.NewRecorder()
	newTestChain(t).Handler(nil).ServeHTTP(answer, request)
	require.NotContains(t, answer.Body.String(), "<b>")
	require.Contains(t, answer.Body.String(), `href="//&#34;&gt;&lt;b&gt;/health`)
}

func TestRoutesAreAlsoServedBelowV1(t *testing.T) {
	handler := newTestChain(t).Handler(nil)
	call := func(method, path, body string) string {
		answer := httptest.NewRecorder()
		handler.ServeHTTP(answer, httptest.NewRequest(method, path, strings.NewReader(body)))
		return answer.Body.String()
	}
	require.Contains(t, call("GET", "/v1/health", ""), `"result":{}`)
	for _, path := range []string{"/v1", "/v1/"} {
		require.Contains(t, call("POST", path, `{"id":1,"method":"health"}`), `"result":{}`, path)
	}
	for _, path := range []string{"/v1health", "/v1/v1/health"} {
		require.Contains(t, call("GET", path, ""), "not found", path)
	}
}
