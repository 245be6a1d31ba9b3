package transports_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/keyring"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/machine"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/request"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// stateless is an application that decides empty blocks.
type stateless struct{}

func (stateless) Prepare(context.Context, uint64, int) ([]byte, error) { return []byte("block"), nil }
func (stateless) Validate(context.Context, uint64, []byte) error       { return nil }
func (stateless) Restore(context.Context, consensus.Snapshot) error    { return nil }

func (stateless) Apply(context.Context, consensus.Decided) (consensus.Outcome, error) {
	return consensus.Outcome{}, nil
}

func (stateless) Snapshot(context.Context) (consensus.Snapshot, error) {
	return consensus.Snapshot{}, nil
}

// newReplica returns one of the two members of a cluster, which decides only if both take part.
func newReplica(name string, i int) (*host.Replica, error) {
	domain := sign.Domain{Kind: "parts", Version: 1, Genesis: chain.HashOf([]byte(name))}
	keys := []sign.PrivateKey{sign.KeyFromSeed([32]byte{1}), sign.KeyFromSeed([32]byte{2})}
	var members []consensus.Member
	for _, key := range keys {
		public := key.Public()
		members = append(members, consensus.Member{ID: consensus.ID(public[:]), Weight: 1})
	}
	return tendermint.Protocol().New(host.Config{
		Cluster: domain.Genesis, Members: members, Self: members[i].ID, App: stateless{}, Store: store.NewMemory(),
		Sign:   func(content []byte) []byte { return domain.Sign(keys[i], content) },
		Verify: keyring.Verifier(domain, nil), SignCoversCluster: true,
	})
}

// pinger is a machine that sends its peer a message on each tick.
type pinger struct {
	peer  p2p.PeerID
	heard *stm.Var[int]
	out   machine.Output
}

func (p *pinger) Tick() { p.out.Messages = []machine.Message{{To: p.peer, Body: []byte("ping")}} }

func (p *pinger) Receive(p2p.PeerID, []byte) error {
	p.out.Then = func(ctx context.Context) error { increment(ctx, p.heard); return nil }
	return nil
}

func (p *pinger) Output() (out machine.Output, _ error) {
	out, p.out = p.out, machine.Output{}
	return out, nil
}

// parts are a replica, a machine and two meshes on one network.
type parts struct {
	peer      p2p.PeerID
	replica   *host.Replica
	heard     stm.Var[int]
	endpoints []*request.Endpoint[int, int]
}

// startParts starts the parts of member i. The address of its peer may be empty, if that peer dials.
func startParts(ctx context.Context, s *registry.Scope, network mesh.Network, i int, peer p2p.PeerID, address string) (_ *parts, err error) {
	p := &parts{peer: peer}
	dial := strings.Fields(address)
	if p.replica, err = newReplica("first", i); err != nil {
		return nil, err
	}
	s.Go("replica", p.replica.Run)
	s.Go("host", func(ctx context.Context) error { return host.Serve(ctx, network, dial, p.replica) })

	runner, err := machine.New(machine.Config{
		Name: "pinger", Network: network, Peers: func(id p2p.PeerID) (string, bool) { return address, id == peer },
	}, &pinger{peer: peer, heard: &p.heard})
	if err != nil {
		return nil, err
	}
	s.Go("machine", runner.Run)

	for factor := range 2 {
		kind := request.Kind[int, int]{Name: fmt.Sprint("times", factor), Version: 1, QuestionBytes: 16, AnswerBytes: 16, Within: patience}
		e, err := request.NewEndpoint(ctx, s, network, kind, func(_ context.Context, _ p2p.PeerID, n int) (int, error) { return factor * n, nil })
		if err != nil {
			return nil, err
		}
		p.endpoints = append(p.endpoints, e)
		s.Go("mesh", func(ctx context.Context) error {
			return mesh.Run(ctx, mesh.Config{Network: network, Dial: dial, Sessions: []mesh.Session{e.Session()}})
		})
	}
	return p, nil
}

// work returns an error unless every part makes progress with its peer.
func (p *parts) work(ctx context.Context) error {
	height, heard := stm.Peek(ctx, p.replica.Height), p.heard.Load(ctx)
	err := await(ctx, "decisions and messages", func(tx *stm.Tx) bool {
		return p.replica.Height(tx) >= height+3 && p.heard.Get(tx) >= heard+2
	})
	if err != nil {
		return err
	}
	ctx, cancel := env.WithTimeout(ctx, patience)
	defer cancel()
	for factor, e := range p.endpoints {
		if err := e.Quorum(ctx, []p2p.PeerID{p.peer}, 21, func(_ p2p.PeerID, got int) bool { return got == factor*21 }, nil); err != nil {
			return fmt.Errorf("mesh %d: %w", factor, err)
		}
	}
	return nil
}

// taken returns an error unless err refuses a protocol and names a remedy.
func taken(err error, remedy string) error {
	if !errors.Is(err, mesh.ErrTaken) || !strings.Contains(err.Error(), remedy) {
		return fmt.Errorf("got %v, want mesh.ErrTaken with %q", err, remedy)
	}
	return nil
}

// refuseRivals checks that a second router, a service and a second machine of one name all fail.
func refuseRivals(ctx context.Context, network mesh.Network) error {
	ctx, cancel := env.WithTimeout(ctx, patience)
	defer cancel()
	replica, errReplica := newReplica("second", 0)
	runner, errRunner := machine.New(machine.Config{
		Name: "pinger", Network: network, Peers: func(p2p.PeerID) (string, bool) { return "", false },
	}, new(pinger))
	if err := errors.Join(errReplica, errRunner); err != nil {
		return err
	}
	_, errService := service.NewNode(ctx, nil, service.NodeConfig{Network: network, Store: store.NewMemory()})
	return errors.Join(
		taken(host.Serve(ctx, network, nil, replica), "pass them to one host.Serve or host.Router"),
		taken(runner.Run(ctx), "its own Config.Name"),
		taken(errService, "a network of its own"),
	)
}

func TestPartsShareANetwork(t *testing.T) {
	onEveryNetwork(t, func() script {
		return script{protocols: []string{}, run: func(ctx context.Context, p pair) error {
			a, errA := startParts(ctx, p.scope, p.a, 0, p.b.Self(), "")
			b, errB := startParts(ctx, p.scope, p.b, 1, p.a.Self(), p.addrOfA)
			if err := errors.Join(errA, errB); err != nil {
				return err
			}
			return errors.Join(a.work(ctx), refuseRivals(ctx, p.a), a.work(ctx), b.work(ctx))
		}}
	})
}

// The chain's protocol does not use the consensus host, whose protocols are therefore free.
func TestPartsShareTheNetworkOfAnAttachment(t *testing.T) {
	entry, err := builtin.Catalog().Lookup("praos")
	require.NoError(t, err)
	setup := nodetest.Setup{
		Validators: 2, Engine: entry.Engine,
		Net: simnet.Config{Latency: 50 * time.Millisecond}, Link: simnet.NodeConfig{Protocols: []string{}, StreamsPeerMax: streamsPeerMax},
	}
	require.NoError(t, nodetest.Simulate(1, setup, nodetest.OpenCoin, func(c *nodetest.Cluster[coin.State, coin.Transfer]) {
		c.Genesis.Ledger, err = coin.EncodeAllocations(nodetest.Funds(2, 1000))
		c.Must(err)
		var running [2]stm.Var[*parts]
		c.Tune = func(i int, cfg *node.Config[coin.State, coin.Transfer], _ *catalog.EngineConfig) {
			start := func(ctx context.Context, s *registry.Scope, _ *node.Node[coin.State, coin.Transfer], network p2p.Network) ([]mesh.Session, error) {
				peer := fmt.Sprint("n", 1-i)
				p, err := startParts(ctx, s, network.(mesh.Network), i, p2p.PeerID(peer), peer)
				running[i].Store(ctx, p)
				return nil, err
			}
			cfg.Attachments = []node.Attachment[coin.State, coin.Transfer]{{Name: "parts", Start: start}}
		}
		c.Start(c.All()...)
		c.Reach(2, c.All()...)
		for i := range running {
			c.Must(running[i].Load(c.Ctx).work(c.Ctx))
		}
		c.Unblamed(c.All()...)
	}))
}
