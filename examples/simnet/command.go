package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/internal/decimal"
	"github.com/synodkit/synod/internal/usage"
)

var errSaid = errors.New("said already")

// execute runs the command and returns its exit status.
func execute(args []string, stdout, stderr io.Writer) int {
	var o options
	c := &cobra.Command{
		Use:           "simnet",
		Short:         "Whole nodes of the testnet in a simulation, the same to the last step every time",
		Args:          cobra.NoArgs,
		SilenceUsage:  true,
		SilenceErrors: true,
		RunE: func(*cobra.Command, []string) error {
			if err := o.validate(); err != nil {
				return err
			}
			r, err := simulate(o)
			if err == nil {
				return r.print(stdout, o)
			}
			fmt.Fprintf(stderr, "simnet: %v\nreplay: %s\n", err, o.line())
			if said := o.least(err); said != "" {
				fmt.Fprintln(stderr, said)
			}
			return errSaid
		},
	}
	f := c.Flags()
	names := builtin.Catalog().Names()
	f.StringVar(&o.consensus, "consensus", names[0], "the protocol: "+strings.Join(names, ", "))
	f.IntVar(&o.nodes, "nodes", 5, "how many nodes")
	f.IntVar(&o.neighbours, "neighbours", 8, "peers of each node")
	f.DurationVar(&o.slot, "slot", 20*time.Second, "length of a slot")
	f.Float64Var(&o.hours, "hours", 1, "simulated time")
	f.Float64Var(&o.load, "load", 0.1, "transfers a second, in the whole network")
	f.Uint64Var(&o.seed, "seed", 1, "of everything that is left to chance, the keys too")
	f.DurationVar(&o.crash, "crash", 0, "time between two losses of a node's power, on average (0: none)")
	f.DurationVar(&o.partition, "partition", 0, "time between two partitions of the network, on average (0: none)")
	f.IntVar(&o.late, "late", 0, "let this one of all segments sent arrive a microsecond later")
	f.IntVar(&o.shrink, "shrink", 20, "after a failure, make at most so many runs more to find the faults and transfers that matter (0: none)")
	f.StringVar(&o.only, "only", "", "replay what such a search has left: it prints the value")
	f.BoolVar(&o.json, "json", false, "print a JSON object instead of lines")
	decimal.Flags(c)
	c.SetArgs(args)
	c.SetOut(stdout)
	c.SetErr(stderr)
	_, err := usage.Execute(context.Background(), c)
	if err == nil {
		return 0
	}
	if err != errSaid {
		fmt.Fprintln(stderr, "simnet:", err)
	}
	return 1
}

// print writes the result for people, or for programs.
func (r result) print(out io.Writer, o options) error {
	if o.json {
		return json.NewEncoder(out).Encode(r)
	}
	fmt.Fprintf(out, "%d nodes with %d neighbours, slots of %v, seed %d\n", o.nodes, o.neighbours, o.slot, o.seed)
	fmt.Fprintf(out, "%v simulated in %.1f s of the processor: %.0f times as fast as real time, %d steps\n",
		time.Duration(r.Simulated*float64(time.Second)).Round(time.Second), r.CPU, r.Speed, r.Steps)
	fmt.Fprintf(out, "all nodes agree on %d blocks; %d rollbacks on the way\n", r.Blocks, r.Rollbacks)
	fmt.Fprintf(out, "%d transfers accepted, %d of them on the chain, none lost\n", r.Accepted, r.OnChain)
	for _, name := range slices.Sorted(maps.Keys(r.Faults)) {
		fmt.Fprintf(out, "%s: %d times\n", name, r.Faults[name])
	}
	_, err := fmt.Fprintf(out, "trace %s nodes %d hours %v\n", r.Trace, r.Nodes, r.Hours)
	return err
}
