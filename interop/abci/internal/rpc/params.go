package rpc

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
)

// withParams gives empty params to calls that have none. JSON-RPC allows such calls, but CometBFT's
// server panics on them if the route has arguments. The caller limits the size of the body.
func withParams(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			refuse(w, http.StatusBadRequest, err)
			return
		}
		if bytes.Count(body, []byte(`"params"`)) < bytes.Count(body, []byte(`"method"`)) { // most requests need no decoding
			body = addParams(body)
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		next.ServeHTTP(w, r)
	})
}

// addParams takes a call or a batch, and leaves anything else for the server to refuse.
func addParams(body []byte) []byte {
	calls := make([]map[string]json.RawMessage, 1)
	if json.Unmarshal(body, &calls[0]) != nil && json.Unmarshal(body, &calls) != nil {
		return body
	}
	for _, call := range calls {
		if call != nil && call["params"] == nil {
			call["PARAMS"] = []byte("{}") // the server ignores case, and this sorts first, so the client's "Params" still wins
		}
	}
	body, _ = json.Marshal(calls) // it was JSON; the server answers a batch of one like a single call
	return body
}
