package main

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/synodkit/synod/chain"
)

// words is the ledger. A transaction is a word, and the state lists the words so far.
type words struct{}

func (words) Parse(raw []byte) (string, error) {
	if len(raw) == 0 || bytes.ContainsFunc(raw, unicode.IsSpace) {
		return "", fmt.Errorf("%q is not one word", raw)
	}
	return string(raw), nil
}

func (words) Check(state []string, word string) ([]string, error) {
	if slices.Contains(state, word) {
		return nil, fmt.Errorf("%q is taken", word)
	}
	return slices.Concat(state, []string{word}), nil // a copy, because forks share the old state
}

func (words) Transactions(b chain.Block) ([][]byte, error) { return bytes.Fields(b.Body), nil }

func (l words) Apply(state []string, b chain.Block) (_ []string, err error) {
	for _, word := range strings.Fields(string(b.Body)) {
		state, err = l.Check(state, word)
		if err != nil {
			return nil, err
		}
	}
	return state, nil
}
