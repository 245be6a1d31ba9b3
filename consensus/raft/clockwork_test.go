package raft

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

// Scenarios in which time matters are told by servers that run, in a simulation where each message takes 10 ms and an election timeout 200 to 400 ms.
func TestTimedTranscripts(t *testing.T) {
	datadriven.Walk(t, "testdata/timed", func(t *testing.T, path string) {
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			c := &clockwork{table: ownTable(Options{Servers: 0b1111, Election: 200 * time.Millisecond})}
			if d.HasArg("plant") {
				c.table.Rules = figure31(c.table.Rules)
			}
			r := sim.Run(1, func(ctx context.Context) error { return c.tell(ctx, strings.Split(d.Input, "\n")) })
			require.NoError(t, r.Err)
			return c.out.String()
		})
	})
}

// figure31 is elections as in figure 3.1 alone: who misses a leader stands at once, and whoever hears of a newer term enters it.
func figure31(rs []rule.Rule[*server]) []rule.Rule[*server] {
	rs = slices.Clone(rs)
	for i, r := range rs {
		switch r.Name() {
		case "§9.6 ask before":
			rs[i] = rule.Upon(r.Name(), func(tx *rule.Tx, s *server) bool { return tx.Given("election timeout", s.election.Expired(tx)) },
				func(tx *rule.Tx, s *server) { s.stand(tx, false) })
		case "§3.4 vote":
			heed := rule.On("§3.3 newer term", func(tx *rule.Tx, s *server, m requestVote) bool {
				return tx.Given("newer", m.Term > s.currentTerm.Get(tx))
			},
				func(tx *rule.Tx, s *server, m requestVote) {
					s.loyalty.Stop(tx)
					s.enter(tx, m.Term)
				})
			return append(append(rs[:i:i], heed.Keep()), rs[i:]...)
		}
	}
	return rs
}

// clockwork is a cluster of modules without hosts.
type clockwork struct {
	table   rule.Table[*server]
	servers []*rule.Module[*server]
	leads   *stm.Var[Standing] // the newest leader
	out     strings.Builder
}

var errTold = errors.New("told")

func (c *clockwork) tell(ctx context.Context, lines []string) error {
	c.leads = stm.NewVar(Standing{})
	err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		for p := range rule.Peer(4) {
			m, err := rule.Open(ctx, c.table, rule.Wiring{Self: p, Out: func(ctx context.Context, ms []rule.Message) error { return c.carry(ctx, s, p, ms) }})
			if err != nil {
				return err
			}
			c.servers = append(c.servers, m)
		}
		for _, m := range c.servers {
			s.Go("server", m.Run)
		}
		for _, line := range lines {
			if err := c.do(ctx, strings.Fields(line)); err != nil {
				return err
			}
		}
		return errTold
	})
	if errors.Is(err, errTold) {
		return nil
	}
	return err
}

// carry brings messages to others, and writes down what the host hears.
func (c *clockwork) carry(ctx context.Context, s *registry.Scope, from rule.Peer, ms []rule.Message) error {
	for _, m := range ms {
		if err := c.note(ctx, from, m.Body); err != nil {
			return err
		}
		if m.To != rule.Host {
			s.Go("message", func(ctx context.Context) error {
				return errors.Join(env.Sleep(ctx, 10*time.Millisecond), c.servers[m.To].Post(ctx, from, m.Body))
			})
		}
	}
	return nil
}

// note writes down who begins to lead, and the members that a leader has committed.
func (c *clockwork) note(ctx context.Context, from rule.Peer, event any) error {
	switch e := event.(type) {
	case Standing:
		if e.Leader != SetOf(from) {
			return nil
		}
		fmt.Fprintf(&c.out, "p%d leads in term %d\n", from, e.Term)
		return stm.Do(ctx, func(tx *stm.Tx) error { c.leads.Set(tx, e); return nil })
	case Committed:
		for _, x := range e.Entries {
			if c.leads.Load(ctx).Leader == SetOf(from) && x.Config != nil && x.Config.Old == 0 {
				fmt.Fprintf(&c.out, "members are %v\n", x.Config.New)
			}
		}
	}
	return nil
}

// do makes one line's step, once somebody leads: "change 0 1 2" asks it for these members, "wait 5s" lets time pass.
func (c *clockwork) do(ctx context.Context, words []string) error {
	leader, err := stm.Query(ctx, func(tx *stm.Tx) rule.Peer {
		now := c.leads.Get(tx)
		tx.Check(now.Leader != 0)
		return now.Leader.List()[0]
	})
	if err != nil {
		return err
	}
	switch words[0] {
	case "wait":
		d, err := time.ParseDuration(words[1])
		return errors.Join(err, env.Sleep(ctx, d))
	case "change":
		var to Servers
		for _, w := range words[1:] {
			p, err := strconv.Atoi(w)
			if err != nil {
				return err
			}
			to |= SetOf(rule.Peer(p))
		}
		return c.servers[leader].Post(ctx, rule.Host, replog.Reconfigure{ID: 1, Voters: to.List()})
	}
	return nil
}
