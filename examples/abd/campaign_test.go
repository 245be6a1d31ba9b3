package abd

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/anishathalye/porcupine"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim/campaign"
	"github.com/synodkit/synod/sim/history"
	"github.com/synodkit/synod/sim/simtest"
	"github.com/synodkit/synod/stm"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

// model is a register on one machine. An input is "read", or "write" and the data.
var model = porcupine.Model{
	Init: func() any { return "" },
	Step: func(state, input, output any) (legal bool, next any) {
		if data, writes := strings.CutPrefix(input.(string), "write "); writes {
			return true, data
		}
		return output == nil || output == state, state // a read that a crash has ended has no output
	},
}

// cluster is the state of one run.
type cluster struct {
	history   *history.History
	registers []*Register // by node; nil until it has started
	completed int         // the highest number of a write that has succeeded
	failure   error       // of the last request that has failed
}

// run is the program of a node.
func (c *cluster) run(ctx context.Context, n campaign.Node) error {
	config := Config{Network: n.Network, Store: n.Store, Members: []p2p.PeerID{campaign.ID(n.Index)}}
	for _, peer := range n.Neighbours {
		address, _ := n.Address(peer)
		config.Members = append(config.Members, peer)
		config.Dial = append(config.Dial, address)
	}
	c.registers[n.Index] = nil // that of its previous start has crashed
	return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) (err error) {
		c.registers[n.Index], err = Open(ctx, s, config)
		return err
	})
}

// request reads or writes through a node, and records that in the history.
func (c *cluster) request(ctx context.Context, node, number int) {
	r := c.registers[node]
	if r == nil {
		return
	}
	var err error
	writes := env.Rand(ctx).IntN(2) == 0
	if writes {
		data := fmt.Sprint("v", number)
		err = c.history.Do(ctx, node, "write "+data, func(ctx context.Context) (any, error) {
			return "ok", r.Write(ctx, data)
		})
	} else {
		err = c.history.Do(ctx, node, "read", func(ctx context.Context) (any, error) {
			data, err := r.Read(ctx)
			if err != nil {
				return nil, errors.Join(history.ErrNothing, err)
			}
			return data, nil
		})
	}
	if err != nil {
		c.failure = err
		return
	}
	if writes { // reads can succeed although no write ever does
		c.completed = max(c.completed, number)
	}
}

// progresses requires that a write succeeds after each repair. It adds the last failure, since a
// report shows no errors of calls. That goes on a second line, because shrinking tells failures apart by the first.
func (c *cluster) progresses(_ *stm.Tx, r campaign.Repair) error {
	if c.completed < r.FirstRequest {
		return fmt.Errorf("no write has succeeded since the repair\nthe last failure: %v", c.failure)
	}
	return nil
}

func scenario(ctx context.Context) error {
	c := &cluster{history: history.New(), completed: -1}
	err := campaign.Campaign{
		Timeout:   Kind.Within,
		Tolerates: func(nodes int) int { return (nodes - 1) / 2 },
		New: func(_ context.Context, nodes int) campaign.System {
			c.registers = make([]*Register, nodes)
			return campaign.System{Run: c.run, Request: c.request, RequestsOnNode: true, Eventually: c.progresses}
		},
	}.Run(ctx)
	if err != nil {
		return err
	}
	return c.history.Check(ctx, model)
}

func TestCampaign(t *testing.T) { simtest.Check(t, scenario, simtest.Runs(30)) }
