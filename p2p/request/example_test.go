package request_test

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/request"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/simnet"
)

type number struct{ N int }

var squares = request.Kind[number, number]{Name: "square", Version: 1, QuestionBytes: 32, AnswerBytes: 32, Within: time.Minute}

// askSquare uses a session of its own, so that several calls can overlap.
func askSquare(ctx context.Context, network p2p.Network, peer p2p.PeerID, n int) (int, error) {
	stream, err := network.Open(ctx, peer, squares.Protocol().ID())
	if err != nil {
		return 0, err
	}
	asker := squares.Start(ctx, p2p.Conn{Peer: peer, Stream: stream})
	defer asker.Close()
	answer, err := asker.Ask(number{n})
	if err == nil && answer.N != n*n {
		err = asker.Invalid(fmt.Errorf("%d is not the square of %d", answer.N, n))
	}
	return answer.N, err
}

// A server behind mesh.Run gets three requests at once, and answers the last one wrongly.
func ExampleAsker_Invalid() {
	err := registry.Run(context.Background(), func(ctx context.Context, s *registry.Scope) error {
		defer s.Stop()
		net := simnet.New(simnet.Config{})
		server, _ := net.Join(ctx, "server", simnet.NodeConfig{})
		client, _ := net.Join(ctx, "client", simnet.NodeConfig{})
		session := mesh.Session{Protocol: squares.Protocol(), Serve: func(ctx context.Context, c p2p.Conn) error {
			return squares.Serve(ctx, c, func(_ context.Context, q number) (number, error) { return number{min(q.N*q.N, 10)}, nil })
		}}
		s.Go("server", func(ctx context.Context) error {
			return mesh.Run(ctx, mesh.Config{Network: server, Sessions: []mesh.Session{session}})
		})
		peer, err := client.Connect(ctx, "server")
		if err != nil {
			return err
		}
		var asked []*registry.Task[string]
		for n := 2; n <= 4; n++ {
			asked = append(asked, registry.Fork(s, "ask", func(ctx context.Context) (string, error) {
				square, err := askSquare(ctx, client, peer, n)
				if errors.As(err, new(*p2p.Violation)) {
					return "a violation", nil
				}
				return fmt.Sprint(square), err
			}))
		}
		for _, task := range asked {
			fmt.Println(task.Wait(ctx))
		}
		return nil
	})
	fmt.Println(err)
	// Output:
	// 4 <nil>
	// 9 <nil>
	// a violation <nil>
	// <nil>
}
