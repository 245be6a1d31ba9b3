package core

import (
	"cmp"
	"context"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/node/light"
	"github.com/synodkit/synod/node/testnet/spec"
)

const (
	funds = 1_000_000 // of each account in a new genesis

	// saveEvery is how often a state on disk is saved, in blocks. Unsaved changes stay in memory.
	saveEvery = 16
)

// Spec describes the coin ledger to package testnet.
func Spec() spec.Ledger[coin.State, coin.Transfer] {
	return spec.Ledger[coin.State, coin.Transfer]{
		Name: "testnet",
		Options: []spec.Field{{
			Name: "epoch-slots", Kind: spec.Number, Default: "0",
			Help: "turn on staking, balance proofs and state on disk, with epochs of so many slots",
		}},
		Genesis: genesis, Open: open, Root: coin.State.Root, Account: account, Query: stake, Wallet: wallet(),
		Prove: prove, Verify: verify, TryGenesis: tryGenesis,
		ReplaceQueryAddresses: func(address string, replace spec.AddressReplacer) (string, error) { return replace(address) },
	}
}

func genesis(s spec.Setup) ([]byte, error) {
	var all []coin.Allocation
	for _, key := range s.Accounts {
		all = append(all, coin.Allocation{Address: coin.AddressOf(key), Amount: funds})
	}
	if slots := s.Options.Number("epoch-slots"); slots > 0 {
		return coin.EncodeGenesis(coin.Staking{EpochSlots: slots}, all)
	}
	return coin.EncodeAllocations(all)
}

func open(ctx context.Context, n spec.Node) (Config, error) {
	l, initial, err := coin.OpenLedger(ctx, n.Genesis, n.Store)
	if err != nil {
		return Config{}, err
	}
	c := Config{Ledger: l, Initial: initial, States: l.States(), Encode: coin.EncodeState, Decode: l.Decoder(ctx)}
	c.CatchUp.TrustPeriod = light.Forever // this ledger unbonds within minutes, which no useful period can cover
	if c.States != nil {
		c.SnapshotEvery = saveEvery
	}
	return c, nil
}

func tryGenesis(ctx context.Context, n spec.Node) (warnings []string, err error) {
	_, err = open(ctx, n)
	return nil, err
}

func account(s coin.State, text string) (spec.Account, error) {
	address, err := coin.ParseAddress(text)
	if err != nil {
		return spec.Account{}, err
	}
	a, err := s.Lookup(address)
	return spec.Account{Balance: a.Balance, Next: a.Next}, err
}

// stake answers the query for an address with its stake.
func stake(s coin.State, address string) (string, bool, error) {
	for _, x := range s.Stakes() {
		if coin.AddressOf(x.Key).String() == address {
			return fmt.Sprintf("bonded %d unbonding %d slashed %t", x.Bonded, x.Unbonding, x.Slashed), true, nil
		}
	}
	return "", false, nil
}

func prove(s coin.State, text string) ([]byte, error) {
	address, err := coin.ParseAddress(text)
	if err != nil {
		return nil, err
	}
	return s.ProveAccount(address)
}

func verify(g chain.Genesis, b chain.Block, text string, proof []byte) (spec.Account, error) {
	l, _, err := coin.NewLedger(g)
	address, addressErr := coin.ParseAddress(text)
	if err := cmp.Or(err, addressErr); err != nil {
		return spec.Account{}, err
	}
	root, ok := l.BlockRoot(b)
	if !ok {
		return spec.Account{}, fmt.Errorf("block %d holds no state root", b.Header.BlockNo())
	}
	a, err := coin.VerifyAccount(root, address, proof)
	return spec.Account{Balance: a.Balance, Next: a.Next}, err
}
