package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/machine"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/campaign"
	"github.com/synodkit/synod/stm"
)

// faults is the campaign for the sequential form. A quorum below most is a bug for it to find.
func faults(quorum int) campaign.Campaign {
	return campaign.Campaign{
		Timeout: time.Second, Sizes: []int{processes}, Tolerates: func(int) int { return 1 },
		Faults: campaign.DefaultFaults | campaign.LostMessages | campaign.Twins,
		New: func(context.Context, int) campaign.System {
			d := &deliveries{quorum: quorum}
			return campaign.System{Run: d.run, Always: d.agreement, Eventually: d.totality}
		},
	}
}

// deliveries are what the correct nodes have delivered in one run.
type deliveries struct {
	quorum int
	byNode [processes]stm.Var[string]
}

func (d *deliveries) run(ctx context.Context, n campaign.Node) error {
	// Node 0 is the sender. In runs with twins, each of its copies broadcasts another value.
	ids := []p2p.PeerID{campaign.ID(3), campaign.ID(2), campaign.ID(1), campaign.ID(0)}
	p, err := restore(n.Store, ids, slices.Index(ids, n.Network.Self()), fmt.Sprint("value ", n.Copy))
	if err != nil {
		return err
	}
	p.quorum, p.deliver = d.quorum, func(ctx context.Context, value string) {
		if !n.Byzantine {
			d.byNode[n.Index].Store(ctx, value)
		}
	}
	runner, err := machine.New(machine.Config{Name: "bracha", Network: n.Network, Store: n.Store, Peers: n.Address, Tick: time.Second / 2}, p)
	if err != nil {
		return err
	}
	return runner.Run(ctx)
}

func (d *deliveries) values(tx *stm.Tx) (distinct []string) {
	for i := range d.byNode {
		if v := d.byNode[i].Get(tx); v != "" && !slices.Contains(distinct, v) {
			distinct = append(distinct, v)
		}
	}
	return distinct
}

func (d *deliveries) agreement(tx *stm.Tx) error {
	if values := d.values(tx); len(values) > 1 {
		return fmt.Errorf("%w: %q", errAgreement, values)
	}
	return nil
}

// totality requires all healthy nodes to deliver if any node has, or if the sender is one of them.
func (d *deliveries) totality(tx *stm.Tx, r campaign.Repair) error {
	due := len(d.values(tx)) > 0 || slices.Contains(r.Healthy, 0)
	for _, i := range r.Healthy {
		if due && d.byNode[i].Get(tx) == "" {
			return fmt.Errorf("node %d has not delivered", i)
		}
	}
	return nil
}

func runCampaign() error {
	const seeds = 50
	injected := 0
	for seed := range uint64(seeds) {
		r := sim.Run(seed, faults(most).Run)
		if r.Err != nil {
			return fmt.Errorf("seed %d: %w", seed, r.Err)
		}
		for _, n := range r.Faults {
			injected += n
		}
	}
	fmt.Printf("machine keeps agreement and totality through %d faults in %d simulated runs\n", injected, seeds)
	return nil
}
