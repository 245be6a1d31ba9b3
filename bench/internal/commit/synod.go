//go:build unix

package commit

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/keyring"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// Synod is a cluster of Synod's replicas. All fields are required.
type Synod struct {
	Protocol host.Protocol
	Timeout  time.Duration                                          // of a round
	Store    func(testing.TB, *registry.Scope) (store.Store, error) // opens one node's store
}

// Start is a [System].
func (c Synod) Start(tb testing.TB, load Load, delivered chan<- Delivery) (submit func(int, []byte), stop func()) {
	var apps [Nodes]*app
	for i := range apps {
		apps[i] = &app{pool: NewPool(i, load, delivered), full: stm.NewVar(false)}
	}
	ctx, cancel := context.WithCancel(tb.Context())
	ended := make(chan error, 1)
	go func() {
		ended <- registry.Run(ctx, func(_ context.Context, s *registry.Scope) error { return c.run(tb, s, apps) })
	}()
	return func(node int, request []byte) { Must(tb, apps[node].AddRequest(ctx, "", request)) }, func() {
		cancel()
		if err := <-ended; !errors.Is(err, context.Canceled) {
			tb.Error(err)
		}
	}
}

func (c Synod) run(tb testing.TB, s *registry.Scope, apps [Nodes]*app) error {
	var n network
	for i := range Nodes {
		n.members = append(n.members, consensus.Member{ID: idOf(i), Weight: 1})
	}
	for i, a := range apps {
		st, err := c.Store(tb, s)
		if err != nil {
			return err
		}
		key := Key(i)
		n.replicas[i], err = c.Protocol.New(host.Config{
			Members: n.members, Self: idOf(i), App: a, Store: st, Work: a.full.Get, Empty: -1, Pace: consensus.Pacemaker{First: c.Timeout},
			Sign: func(content []byte) []byte { return Domain().Sign(key, content) }, Verify: keyring.Verifier(Domain(), nil),
			Keep:  10_000, // the default of a Snapshotter, so that memory stays flat
			Blame: func(_ context.Context, _ string, violation error) { tb.Error(violation) },
		})
		if err != nil {
			return err
		}
	}
	for i, r := range n.replicas {
		s.Go("replica", r.Run)
		s.Go("send", func(ctx context.Context) error { return n.send(ctx, i) })
	}
	return nil
}
