package compare

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/node/testnet/spec"
)

// Options select the runs and their workload.
type Options struct {
	Protocols []string  `json:"consensus"`
	Nodes     []int     `json:"nodes"`
	Networks  []string  `json:"network"`
	Faults    []string  `json:"faults"`
	Ledger    spec.Args `json:"ledger"`
	Seed      uint64    `json:"seed"` // the first
	Seeds     int       `json:"seeds"`
	Costs     Costs     `json:"cpu"`

	Attachments home.AttachmentOptions `json:"-"` // they may be secret

	Samples       int `json:"samples"`       // transactions that are timed one by one
	Blocks        int `json:"blocks"`        // in the backlog
	BlockTxs      int `json:"block_txs"`     // that fit into a block
	Confirmations int `json:"confirmations"` // that stand for finality on a longest chain

	Budget *time.Duration `json:"-"` // real time for one seed of a run; 0 is no limit, and nil depends on the size
	Jobs   int            `json:"-"` // simultaneous runs
}

const (
	partitionFault = "partition"
	crashFault     = "crash"
	noFault        = "none"

	backlogMax = 100_000
	blocksMax  = 12_500 // whatever their size, since the backlog is cut to backlogMax
	costMax    = 100 * time.Millisecond
)

// Defaults returns the options that compare all of a ledger's protocols.
func Defaults(a *app.App) Options {
	return Options{
		Protocols: a.Protocols.Names(), Nodes: []int{4, 16}, Networks: []string{"lan", "wan"}, Faults: []string{partitionFault, crashFault},
		Seed: 1, Seeds: rankedSeeds, Samples: 6, Blocks: 12, BlockTxs: 16, Confirmations: 6, Jobs: 1,
		Costs: Costs{Sign: 25 * time.Microsecond, Verify: 60 * time.Microsecond, Hash: 2 * time.Microsecond},
	}
}

// room returns the transactions that fit into a block. A DAG needs one for each validator.
func (o Options) room(nodes int) int { return max(o.BlockTxs, nodes) }

func (o Options) backlog(nodes int) int { return min(o.Blocks*o.room(nodes), backlogMax) }

// budget grows by default as the work of a voting protocol does.
func (o Options) budget(nodes int) time.Duration {
	if o.Budget != nil {
		return *o.Budget
	}
	return min(max(30*time.Second, time.Duration(nodes*nodes)*time.Second), 10*time.Minute)
}

// Check returns an error that names the first invalid option by its flag.
func (o Options) Check(a *app.App) error {
	if a.Load == nil {
		return errors.New("compare needs transactions, and this ledger's Wallet has no Load")
	}
	if o.Budget != nil && *o.Budget < 0 {
		return fmt.Errorf("--budget %v: want 0 or more", *o.Budget)
	}
	if _, err := a.CheckAttachmentOptions(o.Attachments); err != nil {
		return err
	}
	_, err := a.CheckArgs(a.Options, o.Ledger)
	for _, n := range o.Nodes {
		err = cmp.Or(err, checkRange("nodes", n, home.NodesMax))
	}
	if !slices.Equal(o.Faults, []string{noFault}) {
		err = cmp.Or(err, checkNames("faults", o.Faults, Defaults(a).Faults))
	}
	return cmp.Or(err, checkList("nodes", o.Nodes),
		checkNames("consensus", o.Protocols, a.Protocols.Names()), checkNames("network", o.Networks, Networks()),
		checkCost("sign-cost", o.Costs.Sign), checkCost("verify-cost", o.Costs.Verify), checkCost("hash-cost", o.Costs.Hash), checkRange("seeds", o.Seeds, 100),
		checkRange("samples", o.Samples, 10_000), checkRange("block-txs", o.BlockTxs, backlogMax),
		checkRange("blocks", o.Blocks, max(blocksMax, backlogMax/max(o.BlockTxs, 1))), checkRange("confirmations", o.Confirmations, 100), checkRange("jobs", o.Jobs, 256))
}

func checkRange(flag string, value, limit int) error {
	if value < 1 || value > limit {
		return fmt.Errorf("--%s %d: want 1 to %d", flag, value, limit)
	}
	return nil
}

func checkCost(flag string, cost time.Duration) error {
	if cost < 0 || cost > costMax {
		return fmt.Errorf("--%s %v: want 0 to %v", flag, cost, costMax)
	}
	return nil
}

func checkList[T comparable](flag string, values []T) error {
	if len(values) == 0 {
		return fmt.Errorf("--%s is empty: want at least one value", flag)
	}
	for i, v := range values {
		if slices.Contains(values[:i], v) {
			return fmt.Errorf("--%s has %v twice", flag, v)
		}
	}
	return nil
}

func checkNames(flag string, names, known []string) error {
	for _, name := range names {
		if !slices.Contains(known, name) {
			return fmt.Errorf("--%s %.80q: want some of %s", flag, name, strings.Join(known, ", "))
		}
	}
	return checkList(flag, names)
}
