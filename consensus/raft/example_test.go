package raft_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// carry is the network: it brings the messages of one replica to another.
func carry(from, to *host.Replica, sender, receiver consensus.ID) func(ctx context.Context) error {
	return func(ctx context.Context) error {
		for {
			err := stm.Do(ctx, func(tx *stm.Tx) error {
				messages := from.Take(tx, receiver)
				tx.Check(len(messages) > 0)
				return to.Deliver(tx, sender, messages...)
			})
			if err != nil {
				return err
			}
		}
	}
}

var errDone = errors.New("done")

// Three replicas in a simulation, over a transport of the program's own.
func Example() {
	members := membersAt("a", "b", "c")
	run := func(ctx context.Context, s *registry.Scope) error {
		replicas, logs := map[consensus.ID]*host.Replica{}, map[consensus.ID]*host.Log{}
		for _, m := range members {
			r, err := raft.Protocol().New(host.Config{
				Self: m.ID, Store: store.NewMemory(),
				Log: host.LogConfig{Machine: echoMachine{}, Members: members},
			})
			if err != nil {
				return err
			}
			replicas[m.ID], logs[m.ID] = r, r.Log()
		}
		for _, from := range members {
			s.Go("replica", replicas[from.ID].Run)
			for _, to := range members {
				if to != from {
					s.Go("network", carry(replicas[from.ID], replicas[to.ID], from.ID, to.ID))
				}
			}
		}
		leader, err := leaderAmong(ctx, logs, members)
		if err != nil {
			return err
		}
		for _, command := range []string{"one", "two"} {
			result, err := leader.Propose(ctx, []byte(command))
			if err != nil {
				return err
			}
			fmt.Printf("%s\n", result)
		}
		return errDone
	}
	if err := sim.Run(1, func(ctx context.Context) error { return registry.Run(ctx, run) }).Err; !errors.Is(err, errDone) {
		fmt.Println(err)
	}
	// Output:
	// one
	// two
}

// A host of your own decodes what a peer has sent before it gives that to the rules of Table.
func ExampleWire() {
	codec := raft.Wire()
	received := []byte{3, 7, 0, 0, 0, 0, 0, 0, 0} // a vote in term 7
	message, err := codec.Decode(received)
	fmt.Printf("%+v %v\n", message, err)
	fmt.Println("one encoding:", bytes.Equal(codec.Append(nil, message), received))
	_, err = codec.Decode(received[:5])
	fmt.Println("a part is refused:", err != nil)
	// Output:
	// {Term:7} <nil>
	// one encoding: true
	// a part is refused: true
}
