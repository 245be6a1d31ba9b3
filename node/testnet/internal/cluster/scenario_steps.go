package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/synodkit/synod/internal/testnet/load"
	"github.com/synodkit/synod/stm"
)

// Script is a checked scenario.
type Script struct {
	RateMax int // the highest load that a step asks for

	nodes  int
	points []string
	steps  []step
}

type step struct {
	Value
	run action
}

type action func(ctx context.Context, n Network) error

// Network is what a script acts on.
type Network struct {
	*Cluster
	Load     *load.Load    // nil if no load is asked for
	Patience time.Duration // the default of "within"
	Slot     time.Duration
	// Done is called after each step, with its verb and a line about it.
	Done func(ctx context.Context, verb, line string) error
}

// Check returns the script for a network of so many nodes with these fail points.
func (f *Scenario) Check(nodes int, points []string) (*Script, error) {
	s := &Script{nodes: nodes, points: points}
	for _, item := range f.steps.items() {
		entries, err := item.entries("load", "wait", "kill", "restart", "pause", "resume", "partition", "heal", "fail", "clear", "expect")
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
	case "expect":
		return s.expect(v)
	}
	return s.onNodes(v, map[string]command{
		"kill": Network.Kill, "restart": Network.Restart, "pause": Network.Pause, "resume": Network.Resume, "clear": Network.Clear,
	}[v.Field])
}

type command func(n Network, ctx context.Context, node int) error

func (s *Script) onNodes(v Value, do command) (action, error) {
	nodes, err := v.nodes(s.nodes)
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
		group, err := list.nodes(s.nodes)
		if err != nil {
			return nil, err
		}
		if len(group) == s.nodes {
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
	entries, err := v.entries("nodes", "node", "point")
	at := slices.IndexFunc(entries, func(e Value) bool { return e.Field == "point" })
	if len(entries) != 2 || at < 0 {
		return nil, cmp.Or(err, v.Errorf("want nodes and point"))
	}
	point := entries[at].Text()
	if !slices.Contains(s.points, point) {
		return nil, entries[at].Errorf("%.40q: want one of %s", point, strings.Join(s.points, ", "))
	}
	return s.onNodes(entries[1-at], func(n Network, ctx context.Context, i int) error { return n.Fail(ctx, i, point) })
}
