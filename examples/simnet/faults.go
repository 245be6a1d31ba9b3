package main

import (
	"fmt"
	"time"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/sim/property"
	"github.com/synodkit/synod/sim/scenario"
	"github.com/synodkit/synod/stm"
)

// faults are those that the flags ask for. Each lasts half as long as the time to the next, at most a minute.
func (w *world) faults() (out []scenario.Fault) {
	of := func(name string, every time.Duration) scenario.Fault {
		return scenario.Fault{Name: name, Every: every, For: min(every/2, time.Minute)}
	}
	if w.crash > 0 {
		out = append(out, scenario.Crash(of("crash", w.crash)))
	}
	if w.partition > 0 {
		var all []p2p.PeerID
		for _, m := range w.machines {
			all = append(all, m.name())
		}
		out = append(out, scenario.Partition(of("partition", w.partition), w.cluster.Net, all...))
	}
	return out
}

// properties are what must hold at every step.
func (w *world) properties() []property.Property {
	return []property.Property{property.Holds("no honest node is accused", func(tx *stm.Tx) error {
		for _, m := range w.machines {
			if n := m.node(tx); n != nil && len(n.Violations(tx)) > 0 {
				return fmt.Errorf("%s accuses: %w", m.name(), n.Violations(tx)[0])
			}
		}
		return nil
	})}
}

// common is the number of the newest block while it is the newest of all nodes, else 0.
func (w *world) common(tx *stm.Tx) int {
	first := w.machines[0].node(tx)
	for _, m := range w.machines {
		if n := m.node(tx); first == nil || n == nil || n.Tip(tx) != first.Tip(tx) {
			return 0
		}
	}
	return int(first.Tip(tx).BlockNo)
}
