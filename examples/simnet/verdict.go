package main

import (
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/examples/testnet/core"
	"github.com/synodkit/synod/stm"
)

// outcome is what the network has come to.
type outcome struct {
	Blocks    uint64 `json:"blocks"`    // that all nodes hold
	Accepted  uint64 `json:"accepted"`  // transfers
	OnChain   uint64 `json:"on_chain"`  // of those
	Rollbacks uint64 `json:"rollbacks"` // of all nodes
}

// outcome reads all nodes at one moment, the last of the run. An error says what is not as it must be.
func (w *world) outcome(tx *stm.Tx) (o outcome, err error) {
	first := w.machines[0].node(tx)
	lowest := first.Tip(tx).BlockNo
	for _, m := range w.machines {
		n := m.node(tx)
		lowest = min(lowest, n.Tip(tx).BlockNo)
		o.Rollbacks += m.before + n.Rollbacks(tx)
	}
	o.Blocks = uint64(lowest)
	for _, m := range w.machines {
		if at(tx, m.node(tx), lowest) != at(tx, first, lowest) {
			return o, fmt.Errorf("%s and %s have different blocks %d", m.name(), w.machines[0].name(), lowest)
		}
	}
	for _, x := range w.wallets {
		n := x.at.node(tx)
		o.Accepted += x.promised.Get(tx)
		o.OnChain += n.Selection(tx).State.Account(x.address).Next
		if _, err := x.known(tx, n); err != nil {
			return o, err
		}
	}
	return o, nil
}

// at is the hash of a node's block of that number, which is among its newest.
func at(tx *stm.Tx, n *core.Node, number chain.BlockNo) chain.Hash {
	f := n.Selection(tx).Fragment
	if number <= f.Anchor().BlockNo {
		return f.Anchor().Point.Hash
	}
	return f.At(int(number-f.Anchor().BlockNo) - 1).Hash()
}
