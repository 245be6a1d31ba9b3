package kvledger

import (
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/cbor"
	"github.com/synodkit/synod/state"
)

// ProofBytesMax bounds a proof.
const ProofBytesMax = 8 << 20

// Prove runs a function as [State.View] does, and returns a proof of all that it has read: entries,
// absent keys and whole ranges. The proof is a sequence of CBOR byte strings, with one ICS-23 proof
// for each key of the state tree, in the order of first use.
func (s State) Prove(read func(*Context) error) (proof []byte, err error) {
	s.pending = nil
	err = viewThrough(read, func(key string) (string, error) {
		part, err := s.tree.Prove([]byte(key))
		if err != nil {
			return "", err
		}
		if proof = cbor.AppendBytes(proof, part); len(proof) > ProofBytesMax {
			return "", overLimit("proof", len(proof), ProofBytesMax)
		}
		return s.read(key)
	})
	if err != nil {
		return nil, err
	}
	return proof, nil
}

// Verify runs the function that was given to [State.Prove] on the proof alone. If it returns nil, the
// function has seen the state after b. The block must come from a trusted source, such as a
// light.Client. The error of a wrong or incomplete proof wraps state.ErrProof.
//
// No block says which tables its version has, so a table of another version looks empty. Let the function
// check [Context.Version], or verify a query with the VerifyQuery of [App.Spec], which knows the versions.
func Verify(b chain.Block, proof []byte, read func(*Context) error) error {
	r := cbor.NewReader("proof", proof)
	root, ok := blockRoot(b)
	if !ok {
		return fmt.Errorf("%w: the block holds no state root", state.ErrProof)
	}
	return viewThrough(read, func(key string) (string, error) {
		part := r.Bytes(state.ProofBytesMax)
		if r.Err() != nil {
			return "", fmt.Errorf("%w: %w", state.ErrProof, r.Err())
		}
		value, err := state.Verify(root, []byte(key), part)
		return string(value), err
	})
}

// viewThrough runs f on the state that fetch reads. It fetches each key once.
func viewThrough(f func(*Context) error, fetch func(key string) (string, error)) error {
	d := &draft{writes: map[string]string{}}
	d.read = func(key string) (value string, err error) {
		if value, err = fetch(key); err == nil {
			d.writes[key] = value
		}
		return value, err
	}
	if err := readRecord(d.read, headKey, &d.head); err != nil {
		return err
	}
	return d.newContext().call(unlimited, f)
}
