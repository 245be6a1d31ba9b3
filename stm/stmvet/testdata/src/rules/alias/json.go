package alias

import (
	v1 "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"

	"kit/stm"
)

func decoding(tx *stm.Tx, b []byte) {
	shared := state.Get(tx).job
	_ = json.Unmarshal(b, shared)                    // want `json.Unmarshal changes`
	_ = json.UnmarshalRead(nil, state.Get(tx).job)   // want `json.UnmarshalRead changes`
	_ = json.UnmarshalDecode(nil, state.Get(tx).job) // want `json.UnmarshalDecode changes`
	_ = v1.NewDecoder(nil).Decode(state.Get(tx).job) // want `Decode changes`
	_ = json.Unmarshal(b, new(job))
}

func formatting(tx *stm.Tx, v *stm.Var[v1.RawMessage]) {
	a, b, c, d := v.Get(tx), v.Get(tx), v.Get(tx), v.Get(tx)
	_ = a.Compact()                             // want `a.Compact changes`
	_ = b.Indent()                              // want `b.Indent changes`
	_ = c.Format()                              // want `c.Format changes`
	_ = d.Canonicalize()                        // want `d.Canonicalize changes`
	_, _ = jsontext.AppendQuote(v.Get(tx), "a") // want `the append to`

	own := v.Get(tx).Clone()
	_ = own.Compact()
}
