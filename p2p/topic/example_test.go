package topic_test

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"time"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/topic"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

// notice is signed by the one author that all nodes know.
type notice struct {
	Number    uint64
	Text      string
	Signature []byte
}

func (n notice) content() []byte { return fmt.Appendf(nil, "notice %d: %s", n.Number, n.Text) }

// newNotices returns a topic that keeps the newest notice of an author in a Var.
func newNotices(ctx context.Context, author ed25519.PublicKey, newest *stm.Var[notice]) (*topic.Topic[notice], error) {
	return topic.New(ctx, topic.Config[notice]{
		Name: "notices", Version: 1, MessageBytes: 1024,
		Wanted: func(tx *stm.Tx, n notice) bool { return n.Number > newest.Get(tx).Number },
		Verify: func(n notice) error {
			if !ed25519.Verify(author, n.content(), n.Signature) {
				return errors.New("the signature is wrong")
			}
			return nil
		},
		Take: newest.Set,
	})
}

// A notice travels from a to c, which are connected only through b.
func Example() {
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	report := sim.Run(1, func(ctx context.Context) error {
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			defer s.Stop()
			net := simnet.New(simnet.Config{Latency: 10 * time.Millisecond})
			var topics [3]*topic.Topic[notice]
			var newest [3]stm.Var[notice]
			names := []string{"a", "b", "c"}
			for i, name := range names {
				network, err := net.Join(ctx, p2p.PeerID(name), simnet.NodeConfig{})
				if err != nil {
					return err
				}
				if topics[i], err = newNotices(ctx, key.Public().(ed25519.PublicKey), &newest[i]); err != nil {
					return err
				}
				c := mesh.Config{Network: network, Dial: names[max(i-1, 0):i], Sessions: []mesh.Session{topics[i].Session()}}
				s.Go(name, func(ctx context.Context) error { return mesh.Run(ctx, c) })
			}

			n := notice{Number: 1, Text: "hello"}
			fmt.Println(topics[0].Publish(ctx, n))
			n.Signature = ed25519.Sign(key, n.content())
			if err := topics[0].Publish(ctx, n); err != nil {
				return err
			}
			err := stm.Await(ctx, func(tx *stm.Tx) bool { return newest[2].Get(tx).Number == 1 })
			fmt.Println("c has", newest[2].Load(ctx).Text)
			return err
		})
	})
	fmt.Println(report.Err)
	// Output:
	// topic notices: invalid message: the signature is wrong
	// c has hello
	// <nil>
}
