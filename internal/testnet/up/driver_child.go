package up

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/internal/testnet/cluster"
	"github.com/synodkit/synod/internal/testnet/replica"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// followPause is how long a child's events are left alone after they have ended.
const followPause = 100 * time.Millisecond

// Ready is the line that a node prints once it answers.
type Ready struct {
	Name    string `json:"name"`
	PID     int    `json:"pid"`
	HTTP    string `json:"http"`
	Address string `json:"address"`

	PublicHTTP string `json:"public_http,omitempty"`
}

func (c driverConfig) runChild(ctx context.Context, l cluster.Launch, cfg replica.Config) (exit cluster.Exit, err error) {
	faults, err := json.Marshal(l.Faults)
	if err != nil {
		return exit, err
	}
	args := append([]string{
		"node", "--home", c.Home.NodeDir(l.Index), "--listen", cfg.Listen, "--http", cfg.HTTP, "--transport", c.Transport,
		"--until-stdin-closes", "--catch-up", "--faults", string(faults), fmt.Sprint("--any-http=", cfg.AnyHTTP), fmt.Sprint("--join=", cfg.Join),
	}, c.args(cfg.Tuning)...)
	for _, peer := range l.Dial {
		args = append(args, "--peer", peer)
	}
	stderr := &lineWriter{each: func(line []byte) {
		if json.Valid(line) { // a prefix would spoil GOLOG_LOG_FMT=json
			fmt.Fprintf(c.Stderr, "%s\n", line)
		} else {
			fmt.Fprintf(c.Stderr, "[%s] %s\n", cfg.Name, line)
		}
	}}
	err = registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		p, err := startProcess(ctx, args, stderr)
		if err != nil {
			return err
		}
		err = s.Daemon(ctx, "events", func(ctx context.Context, started func()) error {
			started()
			return follow(ctx, p, l)
		})
		var failed error
		exit, failed = p.wait(ctx)
		return errors.Join(err, failed)
	}, registry.WithName("process"))
	return exit, err
}

// follow mirrors a process's status into a Var until ctx ends, so that one transaction sees all nodes.
func follow(ctx context.Context, p *process, l cluster.Launch) error {
	r, err := stm.Query(ctx, func(tx *stm.Tx) *Ready {
		r := p.ready.Get(tx)
		tx.Check(r != nil)
		return r
	})
	if err != nil {
		return err
	}
	client, err := api.NewClient(r.HTTP)
	if err != nil {
		return err
	}
	defer client.Close()
	c, announced := child{client, stm.NewVar(mirror{}).Label("driver." + r.Name)}, false
	for ctx.Err() == nil {
		for status, err := range client.Watch(ctx) {
			if err != nil || c.take(ctx, status) != nil {
				break
			}
			if !announced {
				announced = l.Up(ctx, cluster.Instance{
					Endpoints: cluster.Endpoints{Address: r.Address, URL: r.HTTP}, Handle: c,
					Kill: p.kill, SetPaused: p.setPaused, Inject: p.inject,
				}) == nil
			}
		}
		_ = env.Sleep(ctx, followPause) // the process is ending or paused, or dropped a slow reader
	}
	return ctx.Err()
}

// child is the cluster.Handle of a process.
type child struct {
	*api.Client
	state *stm.Var[mirror]
}

type mirror struct {
	status api.Status
	recent []api.Header // consecutive, at most app.K
}

func (m mirror) hashAt(height uint64) (chain.Hash, bool) {
	if len(m.recent) == 0 || height < m.recent[0].Height || height-m.recent[0].Height >= uint64(len(m.recent)) {
		return chain.Hash{}, false
	}
	return m.recent[height-m.recent[0].Height].Hash, true
}

// take records a status together with the headers up to its tip.
func (c child) take(ctx context.Context, status api.Status) error {
	m := c.state.Load(ctx)
	for back := 1; status.Tip != m.status.Tip; {
		from := max(status.Height, app.K) - app.K + 1
		if len(m.recent) > 0 {
			from = m.recent[len(m.recent)-1].Height
		}
		page, err := c.Headers(ctx, from, api.BlocksMax)
		if err != nil {
			return err
		}
		if n := len(m.recent); n > 0 && (len(page) == 0 || page[0] != m.recent[n-1]) { // rolled back
			m.recent, back = m.recent[:max(0, n-back)], 2*back
			continue
		}
		m.recent = slices.Concat(m.recent[:max(0, len(m.recent)-1)], page)
		m.recent = m.recent[max(0, len(m.recent)-app.K):]
		if len(page) < api.BlocksMax {
			break
		}
	}
	m.status = status
	return stm.Do(ctx, func(tx *stm.Tx) error { c.state.Set(tx, m); return nil })
}

func (c child) Status(tx *stm.Tx) api.Status { return c.state.Get(tx).status }

func (c child) HashAt(tx *stm.Tx, height uint64) (chain.Hash, bool) {
	return c.state.Get(tx).hashAt(height)
}

func (c child) Violations(tx *stm.Tx) []string {
	return slices.Repeat([]string{"a peer, see its log"}, c.Status(tx).Violations)
}

func (c child) Blocks(ctx context.Context, from uint64, limit int) ([]api.Block, error) {
	return c.Chain(ctx, from, limit)
}

func (c child) Query(ctx context.Context, key string) (api.Value, error) {
	return c.Client.Query(ctx, key, "")
}

func (c child) Ledger(ctx context.Context) (app.Ledger, error) {
	return api.Get[app.Ledger](ctx, c.Client, "/ledger")
}

func (c child) Validators(ctx context.Context) (api.Validators, error) {
	return api.Get[api.Validators](ctx, c.Client, "/validators")
}
