package main

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/consensus/rule/explore"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

func main() {
	r := explore.Run(world())
	fmt.Printf("a lying sender, every order of messages: %d states, in %d of them all have delivered\n", r.States, r.Goals)
	err := r.Err
	for _, form := range []struct {
		name string
		run  func(context.Context, string) ([]string, error)
	}{{"rules", byRules}, {"blocking", byBlocking}} {
		got, failed := form.run(context.Background(), "yes")
		fmt.Println(form.name, "deliver", got)
		err = errors.Join(err, failed)
	}
	if err = errors.Join(err, runCampaign()); err != nil {
		fmt.Fprintln(os.Stderr, "broadcast:", err)
		os.Exit(1)
	}
}

var errOver = errors.New("all have delivered")

// over takes errOver for what it is.
func over(err error) error {
	if errors.Is(err, errOver) {
		return nil
	}
	return err
}

// byRules runs the table in four modules. What the sender broadcasts is its fact from the start, which others are told.
func byRules(ctx context.Context, value string) (got []string, err error) {
	var ms [processes]*rule.Module[*node]
	tell := func(ctx context.Context, out []rule.Message) error {
		return stm.Do(ctx, func(tx *stm.Tx) error {
			for _, m := range out {
				for i, to := range ms {
					if m.To == rule.All && m.From != rule.Peer(i) {
						to.Offer(tx, m.From, m.Body)
					}
				}
			}
			return nil
		})
	}
	for i := range ms {
		if ms[i], err = rule.Open(ctx, bracha(value), rule.Wiring{Self: rule.Peer(i), Out: tell}); err != nil {
			return nil, err
		}
	}
	return got, over(registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		for _, m := range ms {
			s.Go("node", m.Run)
			if err := m.Post(ctx, sender, rule.Fact[step, string]{Author: sender, Slot: send, Value: value}); err != nil {
				return err
			}
		}
		for _, m := range ms {
			v, err := stm.Query(ctx, func(tx *stm.Tx) string {
				v := m.State.delivered.Seen(tx)
				tx.Check(v != "")
				return v
			})
			if err != nil {
				return err
			}
			got = append(got, v)
		}
		return errOver
	}))
}

// byBlocking runs the function in four tasks.
func byBlocking(ctx context.Context, value string) (got []string, err error) {
	var ps [processes]*process
	for i := range ps {
		ps[i] = newProcess()
		ps[i].say = func(ctx context.Context, s step, v string) error {
			return stm.Do(ctx, func(tx *stm.Tx) error {
				for _, to := range ps {
					to.hear(tx, rule.Peer(i), s, v)
				}
				return nil
			})
		}
	}
	err = registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		var tasks []*registry.Task[string]
		for _, p := range ps {
			tasks = append(tasks, registry.Fork(s, "process", func(ctx context.Context) (string, error) { return p.deliver(ctx, value) }))
		}
		if err := ps[sender].say(ctx, send, value); err != nil {
			return err
		}
		for _, t := range tasks {
			v, err := t.Wait(ctx)
			if err != nil {
				return err
			}
			got = append(got, v)
		}
		return nil
	})
	return got, err
}
