package hosted_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/node/light"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/request"
)

// proves checks that a client gets from the genesis to a node's tip, and returns that client.
func (c *cluster) proves(i int) *light.Client {
	client, tip := c.lightClient(light.Config{Source: c.Node(i)}), c.Tip(i)
	got, err := client.Verify(c.Ctx, tip.BlockNo)
	c.NoError(err)
	c.Equal(tip, got.Block.Header.Tip())
	return client
}

// attestationSession returns the session of a DAG's engine that carries attestations.
func attestationSession(e *node.Engine) *node.Session {
	return &e.Sessions[slices.IndexFunc(e.Sessions, func(s node.Session) bool { return s.Protocol.Name == "attestations" })]
}

// answering returns a server of attestations that gives the same ones for every block.
func answering(attested []byte) func(context.Context, p2p.Conn) error {
	kind := request.Kind[[2]uint64, [1][][]byte]{Name: "attestations", Version: 1, QuestionBytes: 24, AnswerBytes: 1 << 16, Within: time.Minute}
	return func(ctx context.Context, conn p2p.Conn) error {
		return kind.Serve(ctx, conn, func(_ context.Context, q [2]uint64) ([1][][]byte, error) {
			return [1][][]byte{slices.Repeat([][]byte{attested}, int(q[1]))}, nil
		})
	}
}

func onlyLong(t *testing.T) {
	if !long.On() {
		t.Skip("needs -long")
	}
}

// A node joins a pruned chain in the middle of an epoch, restarts at once, and replaces a validator.
func TestDAGStateSyncAndLightClient(t *testing.T) {
	simulate(t, sample("mysticeti", dags), func(c *cluster) {
		c.Genesis.Keys = c.Genesis.Keys[:long.N(1, validators)]
		first := []int{0, 1, 2, 3}[:len(c.Genesis.Keys)]
		c.Tune = func(i int, cfg *config, h *hosted.Config) { cfg.Retain, h.Key, h.Standby = 8, key(i), true }
		c.Start(first...)
		c.Reach(1, 0)
		c.send(0, 5, coin.Transfer{To: address(9), Amount: 77})
		c.Reach(18, 0)
		_, err := c.Node(0).Chain().BlockAt(c.Ctx, 1)
		c.ErrorIs(err, chainsel.ErrNotFound)

		c.At[4].Join, c.At[4].Dial = true, first
		c.Start(4)
		c.Reach(1, 4)
		c.Crash(4)
		c.Start(4)
		c.Reach(20, 4)
		c.EqualValues(77, nodetest.Query(c, c.Node(4).Selection).State.Account(address(9)).Balance)
		c.send(4, 4, coin.Transfer{Kind: coin.Bond, Amount: 9000})
		c.send(4, 0, coin.Transfer{Kind: coin.Unbond, Amount: 1000})
		c.weighs(4, 0, 0)
		c.proves(4)
		c.Crash(first...)
		c.Reach(c.Height(4)+2, 4)
		c.ElementsMatch(nodetest.Query(c, c.Node(4).Epoch).Validators, c.proves(4).Trust().Validators)

		c.At[5].Join, c.At[5].Dial = true, []int{4}
		c.Start(5)
		c.Reach(c.Height(4)+1, 5)
		c.proves(5)
		c.Unblamed(4, 5)
	})
}

// Node 4 hears only validator 0, which needs another's attestation, and validator 3 forges them.
func TestDAGProofsCannotBeForged(t *testing.T) {
	simulate(t, sample("mysticeti", dags), func(c *cluster) {
		c.At[4].Dial = []int{0}
		c.BeforeStart = func(i int, cfg *config) {
			public := key(1).Public()
			if i == 3 {
				attestationSession(cfg.Engine).Serve = answering(append(public[:], make([]byte, 64)...))
			}
		}
		c.Start(0, 1, 2, 3, 4)
		c.Reach(5, 4)
		source, trust := c.Node(4), c.proves(4).Trust()
		c.Positive(trust.Changes)
		all := forgeries()
		all["one signer"] = func(x *light.Certificate) error { x.Proof = x.Proof[:96]; return nil }
		all["one signer twice"] = func(x *light.Certificate) error { x.Proof = slices.Repeat(x.Proof[:96], 2); return nil }
		all["padded"] = func(x *light.Certificate) error { x.Proof = slices.Repeat(x.Proof, 2); return nil }
		all["cut"] = func(x *light.Certificate) error { x.Proof = x.Proof[:100]; return nil }
		all["flipped bit"] = func(x *light.Certificate) error { x.Proof[len(x.Proof)-9] ^= 1; return nil }
		for name, forge := range all {
			own := func(x *light.Certificate) error { x.Proof = slices.Clone(x.Proof); return forge(x) }
			_, err := c.lightClient(light.Config{Source: tampering{Source: source, block: own}, Trust: &trust}).Verify(c.Ctx, 5)
			c.ErrorIs(err, light.ErrForged, name)
			_, err = c.lightClient(light.Config{Source: tampering{Source: source, transition: own}}).Verify(c.Ctx, 5)
			c.ErrorIs(err, light.ErrForged, name)
		}
		hiding := tampering{Source: source, transition: func(*light.Certificate) error { return light.ErrNotFound }}
		_, err := c.lightClient(light.Config{Source: hiding}).Verify(c.Ctx, 5)
		c.ErrorIs(err, light.ErrForged, "the keys are the same, but not the epoch")
	})
}

// The stake changes again and again while nodes lose power, often before a transition has its proof.
func TestDAGProofsSurvivePowerLoss(t *testing.T) {
	onlyLong(t)
	simulate(t, dags, func(c *cluster) {
		c.slots(time.Second, 1)
		c.Tune = func(_ int, cfg *config, _ *hosted.Config) { cfg.Retain = 12 }
		c.Start(0, 1, 2, 3)
		c.Reach(1, 0)
		random := env.Rand(c.Ctx)
		for nonce := range uint64(10) {
			c.send(0, 1, coin.Transfer{Kind: coin.Bond, Amount: 1, Nonce: nonce})
			c.Reach(c.Height(0)+chain.BlockNo(random.IntN(3)), 0)
			c.Sleep(time.Duration(random.IntN(150)) * time.Millisecond)
			victims, height := random.Perm(validators)[:1+random.IntN(validators)], c.Height(0)
			c.Crash(victims...)
			c.Start(victims...)
			c.Reach(height, 0, 1, 2, 3)
		}
		c.At[4].Join = true
		c.Start(4)
		c.Reach(c.Height(0)+3, 4)
		for i := range 5 {
			c.Greater(c.proves(i).Trust().Changes, uint64(5))
		}
	})
}

// Node 4 keeps all blocks, and gets no attestations until its peer has pruned them.
func TestDAGProofsResumeAfterAGap(t *testing.T) {
	onlyLong(t)
	simulate(t, "mysticeti", func(c *cluster) {
		c.Genesis.Keys, c.At[4].Dial = c.Genesis.Keys[:1], []int{0}
		c.Tune = func(i int, cfg *config, _ *hosted.Config) { cfg.Retain = 8 - 2*i }
		c.BeforeStart = func(_ int, cfg *config) { attestationSession(cfg.Engine).Serve = answering(nil) }
		c.Start(0, 4)
		c.Reach(40, 4)
		_, err := c.Node(4).Certificate(c.Ctx, 0)
		c.ErrorIs(err, light.ErrNotFound)
		c.Crash(0)
		c.BeforeStart = nil
		c.Start(0)
		for height := chain.BlockNo(50); height <= 450; height += 50 {
			c.Reach(height, 4)
		}
		c.Positive(c.proves(4).Trust().Changes)
	})
}

func TestDAGDiskUseIsFlat(t *testing.T) {
	onlyLong(t)
	simulate(t, dags, func(c *cluster) {
		c.Tune = retain
		c.Start(0, 1, 2, 3)
		peak := func(from chain.BlockNo) (most int) {
			for height := from; height < from+16; height++ {
				c.Reach(height, 0)
				most = max(most, c.StoredBytes(0))
			}
			return most
		}
		c.InEpsilon(peak(32), peak(80), 0.1)
	})
}
