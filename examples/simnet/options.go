package main

import (
	"cmp"
	"fmt"
	"time"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/store"
)

// options is what the command line asks for.
type options struct {
	consensus  string // a name in the catalogue; empty: the first
	nodes      int
	neighbours int // dialled or dialling, a node
	slot       time.Duration
	hours      float64
	load       float64 // transfers a second, in the whole network
	seed       uint64
	crash      time.Duration // between two losses of power, on average; 0: none
	partition  time.Duration // between two partitions
	late       int           // the segment that takes a microsecond more; 0: none
	only       string        // the schedule of a run that was shrunk
	shrink     int           // runs to look for the faults that matter, after a failure
	json       bool

	plant func(s store.Store) store.Store // a broken store in the place of s, which tests want to see found; nil breaks nothing
}

const hoursMax = 24 * 365

func (o options) protocol() (catalog.Entry, error) {
	all := builtin.Catalog()
	return all.Lookup(cmp.Or(o.consensus, all[0].Name))
}

// validate refuses what cannot be run, naming the flag.
func (o options) validate() error {
	switch p, err := o.protocol(); {
	case err != nil:
		return fmt.Errorf("--consensus: %w", err)
	case p.MembersMax > 0 && o.nodes > p.MembersMax:
		return fmt.Errorf("--nodes %d: %s allows at most %d", o.nodes, p.Name, p.MembersMax)
	case o.nodes < 1 || o.nodes > home.NodesMax:
		return fmt.Errorf("--nodes %d: want 1 to %d", o.nodes, home.NodesMax)
	case o.neighbours < 2 || o.neighbours%2 != 0:
		return fmt.Errorf("--neighbours %d: want an even number, 2 or more", o.neighbours)
	case o.slot < time.Millisecond || o.slot > time.Hour || o.slot%time.Millisecond != 0:
		return fmt.Errorf("--slot %v: want whole milliseconds, up to an hour", o.slot)
	case !(o.hours > 0 && o.hours <= hoursMax):
		return fmt.Errorf("--hours %v: want more than 0, up to %d", o.hours, hoursMax)
	case !(o.load >= 0 && o.load <= loadMax):
		return fmt.Errorf("--load %v: want 0 to %d", o.load, loadMax)
	case o.crash < 0 || o.partition < 0:
		return fmt.Errorf("--crash %v, --partition %v: want a time between two, or 0", o.crash, o.partition)
	case o.partition > 0 && o.nodes < 2:
		return fmt.Errorf("--partition with --nodes %d: want 2 or more", o.nodes)
	case o.late < 0:
		return fmt.Errorf("--late %d: want the number of a segment, or 0", o.late)
	case o.shrink < 0:
		return fmt.Errorf("--shrink %d: want a number of runs, or 0", o.shrink)
	}
	if _, err := sim.ParseSchedule(o.only); err != nil {
		return fmt.Errorf("--only %q: %w", o.only, err)
	}
	return nil
}

// span is how long clients work and faults come about.
func (o options) span() time.Duration { return time.Duration(o.hours * float64(time.Hour)) }

// line is the command that gives the same run.
func (o options) line() string {
	s := fmt.Sprintf("go run ./examples/simnet --nodes %d --neighbours %d --slot %v --hours %v --load %v --seed %d",
		o.nodes, o.neighbours, o.slot, o.hours, o.load, o.seed)
	for _, f := range []struct {
		name  string
		value time.Duration
	}{{"crash", o.crash}, {"partition", o.partition}} {
		if f.value > 0 {
			s += fmt.Sprintf(" --%s %v", f.name, f.value)
		}
	}
	if o.consensus != "" && o.consensus != builtin.Catalog()[0].Name {
		s += " --consensus " + o.consensus
	}
	if o.late > 0 {
		s += fmt.Sprintf(" --late %d", o.late)
	}
	if o.only != "" {
		s += fmt.Sprintf(" --only '%s'", o.only)
	}
	return s
}
