package wire

import "github.com/synodkit/synod/chain/cbor"

// WatchesMax bounds the queries of one [Watch] request.
const WatchesMax = 128

// Watched is a query in the body of a [Watch] request.
type Watched struct {
	Name     string
	Argument []byte
}

// Append adds the query to a body. It reports false if that is not empty and would no longer be a small
// message, since a request that waits must not take the room of large ones.
func (w Watched) Append(body []byte) ([]byte, bool) {
	const headBytes = 64 // of the request and of the two strings
	if len(body) > 0 && len(body)+len(w.Name)+len(w.Argument)+headBytes > smallBytes {
		return body, false
	}
	return cbor.AppendBytes(cbor.AppendBytes(body, []byte(w.Name)), w.Argument), true
}

// DecodeWatched returns the queries of a body. Their arguments are parts of it.
func DecodeWatched(body []byte) (queries []Watched, _ error) {
	r := cbor.NewReader("watches", body)
	for len(r.Rest()) > 0 && r.Err() == nil && len(queries) < WatchesMax {
		queries = append(queries, Watched{string(r.Bytes(NameBytesMax)), r.Bytes(len(body))})
	}
	return queries, r.End()
}
