package scenario_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/property"
	"github.com/synodkit/synod/sim/scenario"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

// A node that counts seconds and forgets them when it crashes.
func Example() {
	report := sim.Run(1, func(ctx context.Context) error {
		seconds, most := stm.NewVar(0), stm.NewVar(0)
		return scenario.Scenario{
			Nodes: []scenario.Node{{Name: "n", Run: func(ctx context.Context) error {
				for n := 0; ; n++ {
					err := stm.Do(ctx, func(tx *stm.Tx) error {
						seconds.Set(tx, n)
						most.Set(tx, max(n, most.Get(tx)))
						return nil
					})
					if err := errors.Join(err, env.Sleep(ctx, time.Second)); err != nil {
						return err
					}
				}
			}}},
			Faults:     []scenario.Fault{scenario.Crash(scenario.Fault{Name: "crash", Every: 10 * time.Second, For: time.Second})},
			Properties: []property.Property{property.Always("it never forgets", func(tx *stm.Tx) bool { s, m := seconds.Get(tx), most.Get(tx); return s == m })},
			Until:      func(tx *stm.Tx) bool { return most.Get(tx) == 60 },
		}.Run(ctx)
	})
	var violated *property.Error
	fmt.Println(errors.As(report.Err, &violated), violated.Property, "with crashes:", report.Faults["crash"])
	// Output: true always it never forgets with crashes: 1
}

// A fault of your own takes a database away three times, and brings it back each time.
func ExampleDo() {
	report := sim.Run(1, func(ctx context.Context) error {
		down, repairs := stm.NewVar(false), stm.NewVar(0)
		fail := func(ctx context.Context) error {
			down.Store(ctx, true)
			return nil
		}
		repair := func(ctx context.Context) error {
			return stm.Do(ctx, func(tx *stm.Tx) error {
				down.Set(tx, false)
				repairs.Set(tx, repairs.Get(tx)+1)
				return nil
			})
		}
		outage := scenario.Fault{Name: "outage", Every: 10 * time.Second, For: time.Second, Max: 3}
		return scenario.Scenario{
			Faults: []scenario.Fault{scenario.Do(outage, fail, repair)},
			Until:  func(tx *stm.Tx) bool { return repairs.Get(tx) == 3 && !down.Get(tx) },
		}.Run(ctx)
	})
	fmt.Println(report.Err, "with outages:", report.Faults["outage"])
	// Output: <nil> with outages: 3
}

// A traitor runs the honest program, and its network changes what that program writes.
func ExampleTraitor() {
	for _, lie := range []scenario.Lie{
		{Name: "alter", Chance: 1, Tell: scenario.Alter},
		{Name: "repeat", Chance: 1, Tell: scenario.Repeat},
		{Name: "withhold", Chance: 1, Tell: scenario.Withhold},
	} {
		report := sim.Run(1, func(ctx context.Context) error {
			net := simnet.New(simnet.Config{})
			faulty, err := net.Join(ctx, "faulty", simnet.NodeConfig{})
			if err != nil {
				return err
			}
			honest, err := net.Join(ctx, "honest", simnet.NodeConfig{})
			if err != nil {
				return err
			}
			if _, err := faulty.Connect(ctx, "honest"); err != nil {
				return err
			}
			out, err := scenario.Traitor(ctx, faulty, lie).Open(ctx, "honest", "/votes/1")
			if err != nil {
				return err
			}
			if _, err := out.Write([]byte("yes")); err != nil {
				return err
			}
			if err := out.CloseWrite(); err != nil {
				return err
			}
			in, err := honest.Accept(ctx)
			if err != nil {
				return err
			}
			received, err := io.ReadAll(in.Stream)
			fmt.Printf("%s: %q\n", lie.Name, received)
			return err
		})
		if report.Err != nil {
			fmt.Println(report.Err)
		}
	}
	// Output:
	// alter: "yds"
	// repeat: "yesyes"
	// withhold: ""
}
