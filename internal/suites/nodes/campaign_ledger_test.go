package nodes

import (
	"encoding/json"
	"errors"
	"io"
	"iter"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/harness/campaign"
)

// numberLedger accepts each of the campaign's transactions once, in any order.
type numberLedger struct{ payloadBytes, stateBytes int }

// numberState lists the chain, so that the oracles need not read blocks.
type numberState struct {
	campaign.Unmeasured
	Blocks  []numberBlock
	Numbers []int // of the transactions, in order
}

type numberBlock struct {
	Hash     [32]byte
	From, To int // its part of Numbers
}

func (l numberLedger) Parse(raw []byte) ([]byte, error) {
	if len(raw) != l.payloadBytes {
		return nil, errors.New("wrong length")
	}
	return raw, nil
}

func (numberLedger) Check(s numberState, t []byte) (numberState, error) {
	if slices.Contains(s.Numbers, campaign.Number(t)) {
		return s, errors.New("already applied")
	}
	s.Numbers = append(slices.Clip(s.Numbers), campaign.Number(t))
	return s, nil
}

func (numberLedger) Body(_ numberState, _ chain.Slot, ts [][]byte) []byte {
	return slices.Concat(ts...)
}

func (l numberLedger) Transactions(b chain.Block) ([][]byte, error) {
	return slices.Collect(slices.Chunk(b.Body, l.payloadBytes)), nil
}

func (l numberLedger) Apply(s numberState, b chain.Block) (_ numberState, err error) {
	from := len(s.Numbers)
	for t := range slices.Chunk(b.Body, l.payloadBytes) {
		if s, err = l.Check(s, t); err != nil {
			return s, err
		}
	}
	s.Blocks = append(slices.Clip(s.Blocks), numberBlock{b.Header.Hash(), from, len(s.Numbers)})
	return s, nil
}

func (l numberLedger) encode(s numberState) iter.Seq[[]byte] {
	raw, _ := json.Marshal(s) // numbers always encode
	return slices.Values([][]byte{append(raw, make([]byte, l.stateBytes)...)})
}

func (l numberLedger) decode(r io.Reader, _ chain.Block) (s numberState, _ error) {
	raw, err := io.ReadAll(r)
	if err == nil {
		err = json.Unmarshal(raw[:len(raw)-l.stateBytes], &s)
	}
	return s, err
}
