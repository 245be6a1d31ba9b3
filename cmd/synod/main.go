package main

import (
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/examples/testnet/core"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/node/testnet"
	"github.com/synodkit/synod/node/testnet/spec"
)

func main() { testnet.Main(program()) }

// program returns the coin with the recommended defaults. A safer default that would break a released
// program belongs here.
func program() spec.Ledger[coin.State, coin.Transfer] {
	l := core.Spec()
	l.Name = "synod"
	l.Network = home.Network
	l.Defaults = spec.Defaults{
		Consensus:       "tendermint",
		InitNodes:       4, // the fewest with which Tendermint survives a failure
		Image:           "synod:local",
		RequireEra:      true,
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
			option.Help = "slots per staking epoch, by default 43200 under Praos; 0 turns off staking, balance proofs and state on disk"
		}
	}
	return l
}
