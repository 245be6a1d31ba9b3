package kvledger

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/cbor"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/testnet/spec"
)

func (r *rules) readAccount(address string, into *spec.Account) func(*Context) error {
	return func(c *Context) error {
		var key sign.PublicKey
		if err := key.UnmarshalText([]byte(address)); err != nil {
			return err
		}
		into.Next = c.Nonce(key)
		if active := cmp.Or(r.of(c.draft.head.Version), r); active.balance != nil {
			into.Balance = active.balance(c, key)
		}
		return nil
	}
}

// proveAccount returns the proof of what readAccount reads, followed by the balance that this program
// has computed from it. That is for a verifier that lacks the chain's version; all others ignore it.
func (r *rules) proveAccount(s State, address string) ([]byte, error) {
	var a spec.Account
	proof, err := s.Prove(r.readAccount(address, &a))
	if err != nil {
		return nil, err
	}
	return appendBalance(proof, a.Balance), nil
}

func appendBalance(proof []byte, balance uint64) []byte {
	return cbor.AppendBytes(proof, binary.BigEndian.AppendUint64(nil, balance))
}

// verifyAccount uses this program's App.Balance for a version that it lacks, since most upgrades keep that
// function. It returns ErrVersion if the proof shows that the prover has read other entries, or has
// computed another balance.
func (r *rules) verifyAccount(_ chain.Genesis, b chain.Block, address string, proof []byte) (spec.Account, error) {
	var key sign.PublicKey
	if err := key.UnmarshalText([]byte(address)); err != nil { // no version is to blame for that
		return spec.Account{}, err
	}
	var a spec.Account
	version := r.version // until the proof has shown the chain's
	parts := cbor.NewReader("proof", proof)
	err := verifyFrom(b, &parts, func(c *Context) error {
		version, _ = c.Version()
		return r.readAccount(address, &a)(c)
	})
	if r.of(version) != nil {
		return a, err
	}
	lacking := fmt.Errorf("%w: the chain runs version %d of %s, this is version %d, and its App.Balance does not fit the proof: run a release that has version %d",
		ErrVersion, version, r.name, r.version, version)
	if err != nil {
		return spec.Account{}, fmt.Errorf("%w: %w", lacking, err)
	}
	if !bytes.Equal(parts.Rest(), appendBalance(nil, a.Balance)) {
		return spec.Account{}, lacking
	}
	return a, nil
}
