package combinations

import (
	"context"
	"fmt"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/machine"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/request"
	"github.com/synodkit/synod/registry"
)

func startEndpoint(name string) starter {
	kind := request.Kind[int, string]{Name: "words-" + name, Version: 1, QuestionBytes: 16, AnswerBytes: 64, Within: time.Second}
	return func(ctx context.Context, s *registry.Scope, at site) (use, error) {
		var endpoint *request.Endpoint[int, string]
		for i, network := range at.networks {
			var err error
			endpoint, err = request.NewEndpoint(ctx, s, network, kind, func(_ context.Context, _ p2p.PeerID, n int) (string, error) {
				return at.word(n), nil
			})
			if err != nil {
				return nil, err
			}
			cfg := mesh.Config{Network: network, Sessions: []mesh.Session{endpoint.Session()}, Dial: others(i)}
			s.Go("mesh", func(ctx context.Context) error { return mesh.Run(ctx, cfg) })
		}
		return func(ctx context.Context, n int) error {
			got, err := endpoint.Call(ctx, peerID(0), n)
			if err == nil && got != at.word(n) {
				err = fmt.Errorf("the answer is %q, want %q", got, at.word(n))
			}
			return err
		}, nil
	}
}

// courier is a machine that sends what it is given, once.
type courier struct {
	outbox   []machine.Message
	received string
}

func (m *courier) Receive(_ p2p.PeerID, message []byte) error {
	m.received = string(message)
	return nil
}

func (*courier) Tick() {}

func (m *courier) Output() (out machine.Output, _ error) {
	out.Messages, m.outbox = m.outbox, nil
	return out, nil
}

func startMachine(name string) starter {
	return func(_ context.Context, s *registry.Scope, at site) (use, error) {
		var couriers [members]courier
		var runners [members]*machine.Runner
		for i, network := range at.networks {
			var err error
			runners[i], err = machine.New(machine.Config{
				Name: "courier-" + name, Network: network, Peers: func(id p2p.PeerID) (string, bool) { return string(id), true },
			}, &couriers[i])
			if err != nil {
				return nil, err
			}
			s.Go("machine", runners[i].Run)
		}
		return func(ctx context.Context, n int) error {
			err := runners[0].Do(ctx, func() error {
				couriers[0].outbox = []machine.Message{{To: peerID(1), Body: []byte(at.word(n))}}
				return nil
			})
			for arrived := false; err == nil && !arrived; {
				if err = env.Sleep(ctx, 100*time.Millisecond); err == nil {
					err = runners[1].Do(ctx, func() error { arrived = couriers[1].received == at.word(n); return nil })
				}
			}
			return err
		}, nil
	}
}
