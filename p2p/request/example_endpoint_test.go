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

var votes = request.Kind[string, bool]{Name: "vote", Version: 1, QuestionBytes: 64, AnswerBytes: 1, Within: time.Minute}

// startVoters starts an endpoint for each voter, and returns the last. The disk of carol is full.
func startVoters(ctx context.Context, s *registry.Scope, voters []p2p.PeerID) (e *request.Endpoint[string, bool], _ error) {
	net := simnet.New(simnet.Config{})
	var earlier []string
	for _, id := range voters {
		network, err := net.Join(ctx, id, simnet.NodeConfig{})
		if err != nil {
			return nil, err
		}
		e, err = request.NewEndpoint(ctx, s, network, votes, func(context.Context, p2p.PeerID, string) (bool, error) {
			if id == "carol" {
				return false, errors.New("the disk is full")
			}
			return true, nil
		})
		if err != nil {
			return nil, err
		}
		config := mesh.Config{Network: network, Dial: earlier, Sessions: []mesh.Session{e.Session()}}
		s.Go("mesh", func(ctx context.Context) error { return mesh.Run(ctx, config) })
		earlier = append(earlier, string(id))
	}
	return e, nil
}

// A vote needs a weight of 4 out of 6. It ends as soon as carol's call fails, although dave is away.
func ExampleEndpoint_Quorum() {
	voters := []p2p.PeerID{"alice", "bob", "carol", "dave"}
	weights := map[p2p.PeerID]int{"alice": 1, "bob": 1, "carol": 3, "dave": 1}
	err := registry.Run(context.Background(), func(ctx context.Context, s *registry.Scope) error {
		defer s.Stop()
		e, err := startVoters(ctx, s, []p2p.PeerID{"carol", "bob", "alice"})
		if err != nil {
			return err
		}
		fmt.Println(e.Call(ctx, "bob", "lunch"))

		agreed, possible := 0, 6
		hopeless := func(from p2p.PeerID, _ error) bool {
			fmt.Println("no vote from", from)
			possible -= weights[from]
			return possible < 4
		}
		enough := func(from p2p.PeerID, yes bool) bool {
			if !yes {
				return hopeless(from, nil)
			}
			agreed += weights[from]
			return agreed >= 4
		}
		err = e.Quorum(ctx, voters, "dinner", enough, hopeless)
		fmt.Println("accepted:", err == nil && agreed >= 4)
		return nil
	})
	fmt.Println(err)
	// Output:
	// true <nil>
	// no vote from carol
	// accepted: false
	// <nil>
}
