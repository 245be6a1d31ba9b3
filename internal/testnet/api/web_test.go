package api

import (
	"context"
	"encoding/hex"
	"io"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
)

func TestHeadStartsNoStream(t *testing.T) {
	ended, end := context.WithCancel(t.Context())
	end() // so that a stream which does start returns
	h := NewHandler(newFake(), Extra{Metrics: http.NotFoundHandler(), Checkpoint: func(_ context.Context, w io.Writer) error {
		_, err := io.WriteString(w, "store")
		return err
	}})
	for path, media := range map[string]string{"/events": eventsType, "/checkpoint": binaryType} {
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequestWithContext(ended, http.MethodHead, path, nil))
		require.Equal(t, media, w.Header().Get("Content-Type"))
		require.Empty(t, w.Body.String(), path)
	}
}

func TestOpenAPIGivesFormatsAndErrors(t *testing.T) {
	_, text := ask(newFake(), http.MethodGet, "/openapi.json", "")
	require.Equal(t, strings.Count(text, `"type":"integer"`), strings.Count(text, `int64"`))
	require.Contains(t, text, `"balance":{"format":"uint64"`)

	failures := operation(Route{Media: "application/cbor"}, http.MethodGet, "/light")["responses"].(object)["default"].(object)["content"]
	require.Contains(t, failures, "text/plain")
	require.Contains(t, failures, jsonType)
}

func TestBatchNamesTheSearchedHistory(t *testing.T) {
	_, answer := ask(newFake(), http.MethodPost, "/txs", `{"txs":["`+hex.EncodeToString([]byte("pruned"))+`"]}`)
	require.Contains(t, answer, `"searched_from":78`)
}

func TestOnlyListedOriginsAreAllowed(t *testing.T) {
	const wallet = "https://wallet.test"
	for _, c := range []struct {
		origins              []string
		method, path, allows string
		status               int
	}{
		{nil, "GET", "/status", "", 200},
		{[]string{"https://other.test"}, "OPTIONS", "/tx", "", 405},
		{[]string{wallet}, "OPTIONS", "/tx", wallet, 204},
		{[]string{wallet}, "POST", "/tx", wallet, 400},
		{[]string{"*"}, "GET", "/status", wallet, 200},
		{[]string{"*"}, "GET", "/debug/scopes", "", 200},
	} {
		r, w := httptest.NewRequest(c.method, c.path, nil), httptest.NewRecorder()
		r.Header.Set("Origin", wallet)
		AllowOrigins(c.origins, handlerOf(newFake())).ServeHTTP(w, r)
		require.Equal(t, c.status, w.Code, c)
		require.Equal(t, c.allows, w.Header().Get("Access-Control-Allow-Origin"), c)
	}
	for text, want := range map[string]string{"HTTPS://Wallet.test:443/": wallet, "*": "*", "wallet.test": "", wallet + "/app": "", "https://*.test": "", "null": ""} {
		origin, err := ParseOrigin(text)
		require.Equal(t, want, origin)
		require.Equal(t, want == "", err != nil, text)
	}
}

// colliding is a node with two transactions for any prefix.
type colliding struct{ *fake }

func (colliding) TxsWithPrefix(context.Context, string, int) ([]chain.Hash, error) {
	return []chain.Hash{{31: 1}, {31: 2}}, nil
}

func TestAnAmbiguousPrefixIsRefused(t *testing.T) {
	h := &handler{node: colliding{newFake()}}
	for text, want := range map[string]string{"00000000": "give more digits", "0000000": "at least its first 8 digits"} {
		_, err := h.txHash(t.Context(), text)
		require.ErrorContains(t, err, want)
	}
}

func TestOpenAPIGivesTheTypesOfSwitchesAndMaps(t *testing.T) {
	parameters := operation(Route{Switches: []string{"paged"}}, http.MethodGet, "/light")["parameters"]
	require.Equal(t, []object{{"name": "paged", "in": "query", "schema": object{"type": "boolean"}}}, parameters)
	require.Equal(t, object{"type": "string"}, schema(reflect.TypeFor[Settings]())["additionalProperties"])
	require.Equal(t, true, schema(reflect.TypeFor[object]())["additionalProperties"])
}

func TestSignedFormHasFewFields(t *testing.T) {
	repeated := func(times int) []byte { return []byte("{" + strings.Repeat(`"tx":"",`, times) + `"tx":"07"}`) }
	raw, err := ParseSigned(repeated(signedCommasMax))
	require.NoError(t, err)
	require.Equal(t, []byte{7}, raw)
	_, err = ParseSigned(repeated(signedCommasMax + 1))
	require.ErrorContains(t, err, "65 commas, limit is 64")
}
