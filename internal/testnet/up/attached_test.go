package up

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/examples/testnet/core"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/internal/testnet/cluster"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/request"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// AttachedBug is the variable by which a child process learns the argument of AttachedApp.
const AttachedBug = "SYNOD_TESTNET_BUG"

var whoKind = request.Kind[bool, string]{Name: "who", Version: 1, QuestionBytes: 8, AnswerBytes: 64, Within: time.Minute}

// AttachedApp returns a program whose nodes answer with their names. Its node1 has a bug, unless that is "".
func AttachedApp(bug string) *app.App {
	program := core.Spec().Attach("who", func(ctx context.Context, s *registry.Scope, on spec.Attached[coin.State, coin.Transfer]) ([]mesh.Session, error) {
		if on.Name == "node1" {
			if err := misbehave(ctx, on.Store, bug); err != nil {
				return nil, err
			}
		}
		e, err := request.NewEndpoint(ctx, s, on.Network, whoKind, func(context.Context, p2p.PeerID, bool) (string, error) { return on.Name, nil })
		return []mesh.Session{e.Session()}, err
	})
	a, err := app.New(program)
	if err != nil {
		panic(err)
	}
	return a
}

// misbehave notes its first call in the store, so that a restart does not repeat it.
func misbehave(ctx context.Context, st store.Store, bug string) error {
	key, b := []byte("called"), new(store.Batch)
	_, err := st.Get(key)
	first := err != nil
	b.Put(key, []byte{1})
	ticket, err := st.Apply(ctx, b, store.Durable)
	if err == nil {
		err = ticket.Wait(ctx)
	}
	switch {
	case bug == "panics once" && first:
		panic("planted")
	case bug == "fails once" && first, bug == "fails":
		return errors.New("planted")
	}
	return err
}

func playAttached(t *testing.T, bug, steps string, o Options) (output string, _ error) {
	file := filepath.Join(t.TempDir(), "scenario.yaml")
	require.NoError(t, os.WriteFile(file, []byte("steps: "+steps), 0o600))
	var err error
	o.Scenario, err = cluster.ReadScenario(file, nil)
	require.NoError(t, err)
	o.Consensus, o.Nodes, o.Transport, o.Runs = "tendermint", 4, "tcp", 1
	var out, log bytes.Buffer
	err = Run(t.Context(), AttachedApp(bug), given(o), &out, &log)
	return out.String() + log.String(), err
}

func TestTheVerdictCoversAttachments(t *testing.T) {
	const steps = "[{wait: 70s}, {restart: node1}, {expect: {blocks: 3}}]"
	for bug, verdict := range map[string]string{
		"":            "",
		"fails once":  "",
		"fails":       "node1: the tasks and sessions of the attachment who have failed: Attach: planted",
		"panics once": `node1: the tasks and sessions of the attachment who have failed: registry: panic in "Attach": planted`,
	} {
		t.Run(bug, func(t *testing.T) {
			output, err := playAttached(t, bug, steps, Options{Simulate: true, Slot: time.Second})
			if verdict == "" {
				require.NoError(t, err)
				return
			}
			require.ErrorContains(t, err, verdict)
			require.NotContains(t, output, "ok:")
			require.Equal(t, bug == "panics once", strings.Contains(output, "up.misbehave"), "the stack is shown")
		})
	}
}

func TestAPanicInAChildProcessIsLoggedAndJudged(t *testing.T) {
	long.SkipUnlessWide(t)
	t.Setenv(AttachedBug, "panics once")
	const steps = "[{expect: {blocks: 2, within: 2m}}, {restart: node1}, {expect: {blocks: 2, within: 2m}}]"
	output, err := playAttached(t, "", steps, Options{Processes: true, Slot: 200 * time.Millisecond})
	require.ErrorContains(t, err, `node1: the tasks and sessions of the attachment who have failed: registry: panic in "Attach": planted`)
	require.Regexp(t, `\[node1\] .*up\.misbehave`, output)
}

// Nodes 2 and 3 start during the partition, and one of them on each side.
func TestAPartitionSeparatesNodesThatAreAddedMeanwhile(t *testing.T) {
	const steps = `[{partition: [node0, node2]}, {add: node2}, {add: node3}, {expect: {halt: 20s}}, heal, {expect: {blocks: 2}}]`
	_, err := playAttached(t, "", steps, Options{Simulate: true, Slot: time.Second})
	require.NoError(t, err)
}

func TestAPartitionLeavesAClientConnectedToEachSide(t *testing.T) {
	t.Parallel()
	o := given(Options{Settings: Settings{Consensus: "tendermint"}, Nodes: 2, Slot: 50 * time.Millisecond, Transport: "tcp", Until: 1})
	o.plant.running = func(ctx context.Context, n *network) error {
		ctx, cancel := env.WithTimeout(ctx, 2*time.Minute)
		defer cancel()
		require.NoError(t, n.cluster.Partition(ctx, [][]int{{0}}))
		nodes, err := stm.Query(ctx, func(tx *stm.Tx) []view {
			nodes := n.cluster.Nodes(tx)
			tx.Check(!slices.ContainsFunc(nodes, func(v view) bool { return v.Peers > 0 }))
			return nodes
		})
		require.NoError(t, err)
		return errors.Join(askNames(ctx, nodes), n.cluster.Heal(ctx))
	}
	require.NoError(t, Run(t.Context(), AttachedApp(""), o, io.Discard, io.Discard))
}

// askNames asks each node for its name, as an outside client.
func askNames(ctx context.Context, nodes []view) error {
	host, err := libp2p.NewHost(libp2p.HostConfig{Key: ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)), Listen: "none"})
	if err != nil {
		return err
	}
	defer host.Close()
	return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		network, err := libp2p.Bind(s, host, libp2p.Config{})
		if err != nil {
			return err
		}
		e, err := request.NewEndpoint(ctx, s, network, whoKind, nil)
		if err != nil {
			return err
		}
		c := mesh.Config{Network: network, Sessions: []mesh.Session{e.Session()}}
		for _, v := range nodes {
			c.Dial = append(c.Dial, v.Address)
		}
		s.Go("mesh", func(ctx context.Context) error { return mesh.Run(ctx, c) })
		for _, v := range nodes {
			name, err := e.Call(ctx, p2p.PeerID(v.PeerID), true)
			for errors.Is(err, p2p.ErrProtocol) { // the node has not called Attach yet
				name, err = e.Call(ctx, p2p.PeerID(v.PeerID), true)
			}
			if name != v.Name {
				return fmt.Errorf("%s has answered %q: %w", v.Name, name, err)
			}
		}
		s.Stop()
		return nil
	})
}
