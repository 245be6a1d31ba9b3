package golden

import (
	"context"
	"crypto/ed25519"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/keyring"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// The recorded files depend on everything in this file.
const (
	size         = 4
	changeHeight = 6 // the weights change after it
)

func members(height uint64) (all []consensus.Member) {
	for i := range size {
		all = append(all, consensus.Member{ID: assure.ID(i), Weight: 1 << 33})
	}
	if height > changeHeight {
		all[1].Weight += 1 << 30
	}
	return all
}

// configFor returns a node's configuration, with real signatures and lotteries. The node fails if it
// reaches a state other than the recorded one.
func (r *recording) configFor(node int, st store.Store) host.Config {
	public, self := map[consensus.ID]sign.PublicKey{}, assure.ID(node)
	for i := range size + 1 {
		public[assure.ID(i)] = sign.KeyFromSeed([32]byte{byte(i + 1)}).Public()
	}
	seed := [32]byte{byte(node + 1)}
	key, a := ed25519.NewKeyFromSeed(seed[:]), &app{states: r.States, branch: stm.NewVar(branchAfter(0))}
	c := host.Config{
		Cluster: chain.Hash{7}, Members: members(1), Self: self, Store: st, App: a, SnapshotEvery: 4,
		SignCoversCluster: true, // as a network of an earlier release states it, which keeps its signer
		Slots:             host.Slots{Start: r.Start, Length: time.Second},
		Log:               host.LogConfig{Machine: machine{a}, SnapshotEvery: 4, Trailing: 2},
		Keys:              keyring.New(sign.KeyFromSeed(seed), func(id consensus.ID) (sign.PublicKey, error) { return public[id], nil }),
		Sign:              func(content []byte) []byte { return ed25519.Sign(key, content) },
		Verify: func(claims []consensus.Claim) (bad []int) {
			for i, c := range claims {
				if key := public[c.Author]; !ed25519.Verify(key[:], c.Content, c.Signature) {
					bad = append(bad, i)
				}
			}
			return bad
		},
	}
	if node%2 == 1 { // the host stores the snapshots of a Snapshotter differently
		c.App = streamingApp{a, machine{a}}
	}
	for _, m := range c.Members {
		c.Log.Members = append(c.Log.Members, host.LogMember{ID: m.ID, Meta: "address"})
	}
	return c
}

// app hashes its payloads into its state. It suits every shape of protocol.
type app struct {
	height uint64
	state  chain.Hash
	states map[uint64]chain.Hash // by height, shared by all nodes
	branch *stm.Var[*host.Branch]
}

type streamingApp struct {
	*app
	host.Snapshotter
}

func payload(height uint64) []byte { return fmt.Append(nil, "payload ", height) }

func branchAfter(height uint64) *host.Branch {
	return &host.Branch{After: height, Payloads: [][]byte{payload(height + 1)}}
}

func (a *app) reach(ctx context.Context, height uint64, state chain.Hash) error {
	if want, ok := a.states[height]; ok && want != state {
		return fmt.Errorf("the state at height %d is %v, want %v", height, state, want)
	}
	a.height, a.state, a.states[height] = height, state, state
	return stm.Do(ctx, func(tx *stm.Tx) error { a.branch.Set(tx, branchAfter(height)); return nil })
}

func (a *app) Apply(ctx context.Context, d consensus.Decided) (consensus.Outcome, error) {
	next := chain.HashOf(slices.Concat(a.state[:], d.Payload))
	return consensus.Outcome{State: next[:], Members: members(d.Height + 1)}, a.reach(ctx, d.Height, next)
}

func (*app) Prepare(_ context.Context, height uint64, _ int) ([]byte, error) {
	return payload(height), nil
}

func (a *app) PrepareOn(_ context.Context, pending [][]byte, _ int) ([]byte, error) {
	return payload(a.height + uint64(len(pending)) + 1), nil
}

func (*app) Validate(context.Context, uint64, []byte) error     { return nil }
func (*app) ValidateOn(context.Context, [][]byte, []byte) error { return nil }
func (a *app) Branch(tx *stm.Tx) *host.Branch                   { return a.branch.Get(tx) }

func (*app) Merge(_ context.Context, batches [][]byte) ([]byte, error) {
	return slices.Concat(batches...), nil
}

func (a *app) Snapshot(context.Context) (consensus.Snapshot, error) {
	state := a.state
	return consensus.Snapshot{Height: a.height, State: state[:], Data: state[:]}, nil
}

func (a *app) Restore(ctx context.Context, s consensus.Snapshot) error {
	return a.reach(ctx, s.Height, chain.Hash(s.Data))
}

// machine is the app of a log protocol.
type machine struct{ app *app }

func (m machine) Apply(ctx context.Context, index uint64, command []byte) ([]byte, error) {
	outcome, err := m.app.Apply(ctx, consensus.Decided{Height: index, Payload: command})
	return outcome.State, err
}

func (m machine) OpenSnapshot(context.Context) (host.SnapshotView, error) {
	return host.SnapshotBytes(slices.Clone(m.app.state[:])), nil
}

func (m machine) RestoreSnapshot(ctx context.Context, index uint64, r io.Reader) error {
	state, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	return m.app.reach(ctx, index, chain.Hash(state))
}
