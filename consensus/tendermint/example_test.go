package tendermint_test

import (
	"context"
	"fmt"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/keyring"
	"github.com/synodkit/synod/consensus/rule/explore"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// counter is an application whose payloads are numbers.
type counter struct{ applied []string }

func (c *counter) Prepare(_ context.Context, height uint64, _ int) ([]byte, error) {
	return fmt.Appendf(nil, "payload %d", height), nil
}

func (c *counter) Validate(context.Context, uint64, []byte) error { return nil }

func (c *counter) Apply(_ context.Context, d consensus.Decided) (consensus.Outcome, error) {
	c.applied = append(c.applied, string(d.Payload))
	return consensus.Outcome{State: d.Payload}, nil
}

func (c *counter) Snapshot(context.Context) (consensus.Snapshot, error) {
	return consensus.Snapshot{}, nil
}

func (c *counter) Restore(context.Context, consensus.Snapshot) error { return nil }

// Four validators in one process. A loop carries their messages; between machines host.Serve does that.
func ExampleProtocol() {
	domain := sign.Domain{Kind: "example", Version: 1, Genesis: chain.HashOf([]byte("example"))}
	var replicas []*host.Replica
	var keys []sign.PrivateKey
	var members []consensus.Member
	for i := range 4 {
		keys = append(keys, sign.KeyFromSeed([32]byte{byte(i)}))
		pub := keys[i].Public()
		members = append(members, consensus.Member{ID: consensus.ID(pub[:]), Weight: 1})
	}
	app := new(counter)
	for i, m := range members {
		c := host.Config{
			Cluster: domain.Genesis, Members: members, Self: m.ID, App: new(counter), Store: store.NewMemory(),
			Sign:   func(content []byte) []byte { return domain.Sign(keys[i], content) },
			Verify: keyring.Verifier(domain, nil), SignCoversCluster: true,
		}
		if i == 0 {
			c.App = app
		}
		r, err := tendermint.Protocol().New(c)
		if err != nil {
			fmt.Println(err)
			return
		}
		replicas = append(replicas, r)
	}
	ctx, done := context.WithTimeout(context.Background(), time.Minute)
	defer done()
	_ = registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		for i, from := range replicas {
			s.Go("replica", from.Run)
			for k, to := range replicas {
				if k != i {
					s.Go("link", func(ctx context.Context) error { return connect(ctx, from, to) })
				}
			}
		}
		if err := stm.Do(ctx, func(tx *stm.Tx) error { tx.Check(replicas[0].Height(tx) >= 3); return nil }); err != nil {
			return err
		}
		done()
		return nil
	})
	fmt.Println(app.applied[:3])
	// Output: [payload 1 payload 2 payload 3]
}

// connect brings one replica the messages of another, or its next decision if it is behind.
func connect(ctx context.Context, from, to *host.Replica) error {
	for cursor := uint64(0); ; {
		var next, missed uint64
		err := stm.Do(ctx, func(tx *stm.Tx) error {
			var facts []host.Signed
			facts, next = from.Feed(tx, cursor)
			if missed = 0; to.Height(tx) < from.Height(tx) {
				missed = to.Height(tx) + 1
			}
			tx.Check(len(facts) > 0 || missed > 0)
			if len(facts) == 0 {
				return nil
			}
			next -= uint64(len(facts) - 1) // one at a time, since the receiver's queue is bounded
			return to.Receive(tx, "peer", facts[0].Raw, blocksOf(tx, from, facts[0])...)
		})
		if err != nil {
			return err
		}
		cursor = next
		if missed == 0 {
			continue
		}
		decision, err := from.Decision(ctx, missed)
		if err == nil {
			err = to.Learn(ctx, "peer", missed, decision)
		}
		if err != nil {
			return err
		}
	}
}

// blocksOf returns the block that a proposal names, if the replica still has it.
func blocksOf(tx *stm.Tx, r *host.Replica, f host.Signed) (blocks [][]byte) {
	for _, hash := range f.Bodies {
		if block, ok := r.Body(tx, hash); ok {
			blocks = append(blocks, block)
		}
	}
	return blocks
}

// Every state of one round is explored from the table that runs in production.
func ExampleWorld() {
	r := explore.Run(tendermint.World(tendermint.Bounds{Rounds: 1, Values: 2, Proposes: 0}))
	fmt.Println(r.States, "states,", r.Goals, "in which all have decided:", r.Err)
	// Output: 2212 states, 146 in which all have decided: <nil>
}

// A monitor or an explorer can read what validators exchange. Decoding checks no signature.
func ExampleDecodeDecision() {
	block := tendermint.Block{Height: 7, Payload: []byte("transactions")}
	raw := tendermint.Decision{Height: 7, Round: 1, Block: block.Bytes()}.Bytes()
	decision, err := tendermint.DecodeDecision(raw)
	if err != nil {
		fmt.Println(err)
		return
	}
	decided, err := tendermint.DecodeBlock(decision.Block)
	fmt.Printf("%s in round %d, %v\n", decided.Payload, decision.Round, err)

	raw = tendermint.Message{Kind: tendermint.Prevote, Height: 8, ValidRound: tendermint.NoRound, Author: 2}.Bytes()
	vote, err := tendermint.DecodeMessage(raw)
	fmt.Println(vote.Kind, "for", vote.Value, "by validator", vote.Author, err)
	// Output:
	// transactions in round 1, <nil>
	// PREVOTE for nil by validator 2 <nil>
}
