package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/internal/testnet/load"
	"github.com/synodkit/synod/stm"
)

// Script is a checked scenario.
type Script struct {
	RateMax int   // the highest load that a step asks for
	Added   []int // the nodes that only a step starts

	target Target
	steps  []step
}

// Target is what is known of a network before it exists.
type Target struct {
	App       *app.App
	Nodes     int
	Simulated bool
}

type step struct {
	Value
	run action
}

type action func(ctx context.Context, n Network) error

// Network is what a script acts on.
type Network struct {
	*Cluster
	Load       *load.Load    // nil if no load is asked for
	Patience   time.Duration // the default of "within"
	Slot       time.Duration
	StallAfter time.Duration // the longest pause of a working network
	Home       home.Home
	Simulation *Simulation // nil with real nodes
	// Done is called after each step, with its verb and a line about it.
	Done func(ctx context.Context, verb, line string) error
}

// Check returns the script for a network.
func (f *Scenario) Check(t Target) (*Script, error) {
	s := &Script{target: t}
	for _, item := range f.steps.items() {
		entries, err := item.entries(strings.Fields("load wait kill restart pause resume partition heal fail clear expect add tx delay loss clock")...)
		if item.Text() == "heal" {
			entries, err = []Value{item.child("heal", item.line, new(yaml.Node))}, nil
		}
		if err != nil {
			return nil, err
		}
		if len(entries) != 1 {
			return nil, item.Errorf("%d actions in one step: begin each with a dash", len(entries))
		}
		run, err := s.action(entries[0])
		if err != nil {
			return nil, err
		}
		s.steps = append(s.steps, step{entries[0], run})
	}
	return s, nil
}

// Run runs the steps in order, up to the first that fails.
func (s *Script) Run(ctx context.Context, n Network) error {
	for _, step := range s.steps {
		if err := step.run(ctx, n); err != nil {
			return cmp.Or(ctx.Err(), step.Errorf("%v", err))
		}
		if err := n.Done(ctx, step.Field, strings.TrimSpace(fmt.Sprintf("line %d: %s %s", step.line, step.Field, step.summary()))); err != nil {
			return err
		}
	}
	return nil
}

func (s *Script) action(v Value) (action, error) {
	switch v.Field {
	case "load":
		rate, err := v.number(0, load.RateMax)
		s.RateMax = max(s.RateMax, rate)
		return func(ctx context.Context, n Network) error {
			if n.Load == nil { // all rates are 0
				return nil
			}
			return n.Load.SetRate(ctx, rate)
		}, err
	case "wait":
		d, err := v.duration()
		return func(ctx context.Context, _ Network) error {
			_, err := Within(ctx, d, func(*stm.Tx) bool { return false })
			return err
		}, err
	case "heal":
		return func(ctx context.Context, n Network) error { return n.Heal(ctx) }, v.flag()
	case "partition":
		return s.partition(v)
	case "fail":
		return s.fail(v)
	case "add":
		return s.add(v)
	case "tx":
		return s.tx(v)
	case "delay", "loss", "clock":
		return s.environment(v)
	case "expect":
		return s.expect(v)
	}
	return s.onNodes(v, map[string]command{
		"kill": Network.Kill, "restart": Network.Restart, "pause": Network.Pause, "resume": Network.Resume, "clear": Network.Clear,
	}[v.Field])
}

type command func(n Network, ctx context.Context, node int) error

func (s *Script) onNodes(v Value, do command) (action, error) {
	nodes, err := v.nodes(s.target.Nodes)
	return func(ctx context.Context, n Network) error {
		for _, i := range nodes {
			if err := do(n, ctx, i); err != nil {
				return err
			}
		}
		return nil
	}, err
}

// partition reads one group of nodes, or a list of groups.
func (s *Script) partition(v Value) (action, error) {
	lists := v.items()
	if lists[0].node.Kind != yaml.SequenceNode {
		lists = []Value{v}
	}
	var groups [][]int
	seen := map[int]bool{}
	for _, list := range lists {
		group, err := list.nodes(s.target.Nodes)
		if err != nil {
			return nil, err
		}
		if len(group) == s.target.Nodes {
			return nil, list.Errorf("all nodes are on one side")
		}
		for _, i := range group {
			if seen[i] {
				return nil, list.Errorf("node%d is in two groups", i)
			}
			seen[i] = true
		}
		groups = append(groups, group)
	}
	return func(ctx context.Context, n Network) error { return n.Partition(ctx, groups) }, nil
}

func (s *Script) fail(v Value) (action, error) {
	nodes, point, err := v.nodesAnd("point")
	if err != nil {
		return nil, err
	}
	if points := s.target.App.FailPoints; !slices.Contains(points, point.Text()) {
		return nil, point.Errorf("%.40q: want one of %s", point.Text(), strings.Join(points, ", "))
	}
	return s.onNodes(nodes, func(n Network, ctx context.Context, i int) error { return n.Fail(ctx, i, point.Text()) })
}

func (s *Script) add(v Value) (action, error) {
	nodes, err := v.nodes(s.target.Nodes)
	if err != nil {
		return nil, fmt.Errorf("%w (the setting full-nodes must include the nodes that are added)", err)
	}
	for _, i := range nodes {
		if slices.Contains(s.Added, i) {
			return nil, v.Errorf("node%d is added twice", i)
		}
		s.Added = append(s.Added, i)
	}
	return s.onNodes(v, Network.Add)
}
