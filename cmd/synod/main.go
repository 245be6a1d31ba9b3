package main

import (
	"github.com/synodkit/synod/examples/stake"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/testnet"
	"github.com/synodkit/synod/node/testnet/agecipher"
	"github.com/synodkit/synod/node/testnet/spec"
)

func main() { testnet.Main(program()) }

// program returns examples/stake with the recommended defaults. A safer default that would break a released
// program belongs here.
func program() spec.Ledger[kvledger.State, kvledger.Tx] {
	l := stake.App().Spec()
	l.Name = "synod"
	l.Network = "synod-stake"
	l.KeyCipher = agecipher.Cipher{}
	l.Defaults = spec.Defaults{
		Consensus:       "tendermint",
		InitNodes:       4, // the fewest with which Tendermint survives a failure
		Image:           "synod:local",
		RequireEra:      true,
		LogEra:          true,
		CheckHost:       true,
		ExclusiveSigner: true,
		// Praos needs epochs of 10K/f slots, so that their stake and randomness are settled.
		ProtocolOptions: map[string]spec.Args{"praos": {"epoch-slots": "43200"}, "grandpa-praos": {"epoch-slots": "43200"}},
		// With Gasper's own leak, a partition of 22 minutes and one faulty validator give two final chains.
		Variants: map[string]string{"gasper": "gasper-4-4294967296"},
	}
	for i := range l.Options {
		if option := &l.Options[i]; option.Name == "epoch-slots" {
			option.Default = "100"
			option.Help = "delay changes of weight by two epochs of so many slots, by default 43200 under Praos"
		}
	}
	return l
}
