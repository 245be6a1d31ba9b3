package snowman

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
)

// computing accepts only payloads with the result that it computes itself.
type computing struct {
	consensus.App
	result byte
}

func (a computing) PrepareOn(ctx context.Context, _ [][]byte, room int) ([]byte, error) {
	payload, err := a.Prepare(ctx, 0, room)
	return append([]byte{a.result}, payload...), err
}

func (a computing) ValidateOn(_ context.Context, _ [][]byte, payload []byte) error {
	if payload[0] != a.result {
		return fmt.Errorf("result %d instead of %d", payload[0], a.result)
	}
	return nil
}

func TestChainResumesAfterARepair(t *testing.T) {
	results := []byte{1, 2, 3, 4}
	c := assure.Cluster{Protocol: Protocol(), Members: 4, Configure: func(i int, c *host.Config) {
		c.App = computing{c.App, results[i]}
		c.Evidence = func(context.Context, host.Evidence) { t.Error("a member has signed twice") }
	}}
	repair := func(ctx context.Context, n *assure.Network) error {
		assert.NoError(t, errors.Join(env.Sleep(ctx, 8*time.Second), n.Stop(ctx, 0, 1, 2, 3)))
		clear(results)
		limited, cancel := env.WithTimeout(ctx, time.Minute)
		defer cancel()
		return errors.Join(n.Start(ctx, 0, 1, 2, 3), n.Reach(limited, 5))
	}
	require.NoError(t, sim.Run(1, func(ctx context.Context) error { return c.Run(ctx, repair) }).Err)
}

func TestDroppedBlockReturnsIfACorrectMemberHasAcceptedIt(t *testing.T) {
	withMember(t, func(m *member) {
		m.rivals()
		m.prefers('a') // an answer waits for the disk
		m.crash()
		m.start()
		again := take[host.Validate](m)
		m.Len(again, 2)
		m.True(again[0].Again)
		m.receive(host.Validated{Token: again[0].Token}, rule.Host)
		m.prefers('b')
		m.sign('a', m.peers[:3]...)
		m.sleep(time.Second)
		m.receive(query{Height: 1, Chain: []chain.Hash{named('a')}}, m.peers[0])
		m.False(take[host.Validate](m)[0].Again)
	})
}

func TestOnlyUndecidedBlocksAreDropped(t *testing.T) {
	tree := new(Tree)
	tree.Add(named('a'), chain.Hash{})
	tree.Add(named('b'), named('a'))
	a := tree.blocks[0]
	require.False(t, tree.drop(tree.root))
	require.False(t, tree.drop(block{Height: 2, ID: a.ID, Parent: named('x')}), "a false parent")
	tree.final = 1
	require.False(t, tree.drop(a))
	tree.final = 0
	require.True(t, tree.drop(a))
	require.Zero(t, tree.Processing())
}
