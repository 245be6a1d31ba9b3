package main

import (
	"bytes"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"

	"github.com/synodkit/synod/chain"
)

// words is a ledger whose state lists distinct words. A transaction is a word, and dots that make it larger.
type words struct{}

func (words) Parse(raw []byte) (string, error) { return string(bytes.TrimRight(raw, ".")), nil }

func (words) Check(state []string, word string) ([]string, error) {
	if slices.Contains(state, word) {
		return nil, fmt.Errorf("%q is taken", word)
	}
	return append(slices.Clip(state), word), nil
}

func (words) Body(txs [][]byte) []byte { return bytes.Join(txs, []byte(" ")) }

func (words) Transactions(b chain.Block) ([][]byte, error) { return bytes.Fields(b.Body), nil }

func (l words) Apply(state []string, b chain.Block) (_ []string, err error) {
	for raw := range bytes.FieldsSeq(b.Body) {
		if state, err = l.Check(state, must(l.Parse(raw))); err != nil {
			return nil, err
		}
	}
	return state, nil
}

func (words) Encode(state []string) iter.Seq[[]byte] {
	return slices.Values([][]byte{[]byte(strings.Join(state, " "))})
}

func (words) Decode(r io.Reader, _ chain.Block) ([]string, error) {
	text, err := io.ReadAll(r)
	return strings.Fields(string(text)), err
}
