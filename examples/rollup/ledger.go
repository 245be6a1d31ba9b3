package main

import (
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/bank"
)

const firstBalance = 1_000_000

type payment struct {
	To     sign.PublicKey `help:"the payee"`
	Amount uint64         `help:"what the payee gets"`
}

// app has no action that changes the validators, so the sequencers are always those of the genesis.
func app() kvledger.App[payment] {
	return kvledger.App[payment]{
		Name: "rollup", Tables: bank.Tables(), Init: fund, Balance: bank.Balance[sign.PublicKey], DefaultFee: 1,
		Charge:  func(c *kvledger.Context) error { return bank.Charge(c, 0) },
		Execute: func(c *kvledger.Context, x payment) error { return bank.Send(c, c.Sender, x.To, x.Amount) },
	}
}

func fund(c *kvledger.Context, g kvledger.Genesis) error {
	for _, account := range g.Accounts {
		if err := bank.Mint(c, account, firstBalance); err != nil {
			return err
		}
	}
	return nil
}
