package scenarios_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/internal/decisions"
	"github.com/synodkit/synod/consensus/internal/wire"
)

func toyBody(envelope wire.Body) []byte { return toyFormat(chain.Hash{}, "toy").EncodeBody(envelope) }

func firstToyDecision() []byte {
	return toyDecision(1, toyBody(wire.Body{Height: 1, Payload: []byte("1/")}))
}

func toySet(t *testing.T, members int) *consensus.Set {
	set, err := consensus.NewSet(toyMembers(members)...)
	require.NoError(t, err)
	return set
}

func TestVerifierNamesWhatIsWrongWithADecision(t *testing.T) {
	format, first := toyFormat(chain.Hash{}, "toy"), host.Validators{First: 1, Members: toySet(t, 4)}
	verify := func(f host.Protocol, by host.Validators, decision []byte) error {
		v, err := host.NewVerifier(f, chain.Hash{}, toyVerify)
		require.NoError(t, err)
		_, err = v.Decision(by, decision)
		return err
	}
	require.NoError(t, verify(chainedToy(), first, firstToyDecision()))
	for want, spoil := range map[string]func(*wire.Decision){
		"has 0 bodies":            func(d *wire.Decision) { d.Bodies = nil },
		"has 2 bodies":            func(d *wire.Decision) { d.Bodies = append(d.Bodies, d.Bodies[0]) },
		"of epoch 1 instead of 0": func(d *wire.Decision) { d.Epoch++ },
		"signer 4 of epoch 0":     func(d *wire.Decision) { d.Facts[0].Author = 4 },
		"signer 0 of epoch 1":     func(d *wire.Decision) { d.Facts[0].Epoch++ },
		"signer 0 twice":          func(d *wire.Decision) { d.Facts = append(d.Facts, d.Facts[0]) },
	} {
		d, err := format.DecodeDecision(firstToyDecision())
		require.NoError(t, err)
		spoil(&d)
		require.ErrorContains(t, verify(chainedToy(), first, format.EncodeDecision(d)), want)
	}
	requireRefusal(t, verify(chainedToy(), first, make([]byte, decisions.BytesMax+1)), host.ErrRefused, "limit is")
	requireRefusal(t, verify(chainedToy(), first, toyDecision(1, []byte("short"))), host.ErrMessage, "body")

	later, restarted, keyed := first, first, chainedToy()
	later.First = 2
	restarted.Epoch = wire.InEra(0, 1)
	keyed.Traits.Keyed = true
	requireRefusal(t, verify(chainedToy(), later, firstToyDecision()), host.ErrRefused, "begins at 2")
	requireRefusal(t, verify(chainedToy(), restarted, firstToyDecision()), host.ErrRefused, "has begun era 1")
	requireRefusal(t, verify(keyed, first, firstToyDecision()), host.ErrConfig, "needs WithKeys")
	require.ErrorIs(t, verify(samplingToy(), first, firstToyDecision()), host.ErrUnprovable)
}

func TestSignersMustBeMembers(t *testing.T) {
	v, err := host.NewVerifier(chainedToy(), chain.Hash{}, toyVerify)
	require.NoError(t, err)
	signers, err := v.Signers(toySet(t, 3), firstToyDecision())
	require.NoError(t, err)
	require.Equal(t, []consensus.ID{toyID(0), toyID(1), toyID(2)}, signers)
	_, err = v.Signers(toySet(t, 2), firstToyDecision())
	requireRefusal(t, err, consensus.ErrCertificate, "signer 2 of 2")
}

func TestDecisionWithoutAProofCannotBeLearnedFromOnePeer(t *testing.T) {
	withToys(t, samplingToy(), func(n *toyNet) {
		n.start(4)
		n.ErrorIs(n.nodes[4].Learn(n.ctx, "peer", 1, firstToyDecision()), host.ErrUnprovable)
	})
}

// firstCheckpoint returns that of height 1, after which a fifth member joins.
func firstCheckpoint(t *testing.T) *host.Checkpoint {
	return &host.Checkpoint{
		Epochs:   []host.Validators{{First: 1, Members: toySet(t, 4)}, {Epoch: 1, First: 2, Members: toySet(t, 5)}},
		Decision: firstToyDecision(), Snapshot: consensus.Snapshot{Height: 1},
	}
}

func TestCheckpointMustAgreeWithItselfAndTheFirstValidators(t *testing.T) {
	withToys(t, chainedToy(), func(n *toyNet) {
		x := n.nodes[4]
		for _, c := range []struct {
			want  string
			spoil func(*host.Checkpoint)
		}{
			{"decision 1 comes with a snapshot of height 2", func(c *host.Checkpoint) { c.Snapshot.Height++ }},
			{"decision 0 comes with a snapshot", func(c *host.Checkpoint) { c.Decision, c.Snapshot.Height = toyDecision(0, nil), 0 }},
			{"0 epochs", func(c *host.Checkpoint) { c.Epochs = nil }},
			{"entry 0 of Epochs", func(c *host.Checkpoint) { c.Epochs[0].First = 2 }},
			{"entry 1 of Epochs", func(c *host.Checkpoint) { c.Epochs[1].Members = nil }},
			{"entry 1 of Epochs", func(c *host.Checkpoint) { c.Epochs[1].Epoch = 2 }},
			{"entry 1 of Epochs", func(c *host.Checkpoint) { c.Epochs[1].First = 1 }},
			{"entry 1 of Epochs", func(c *host.Checkpoint) { c.Epochs[1].First = 3 }},
			{"its first validators", func(c *host.Checkpoint) { c.Epochs[0].Members = toySet(t, 3) }},
		} {
			x.config.Start = firstCheckpoint(t)
			c.spoil(x.config.Start)
			n.start(4)
			n.refused(n.ended(4), host.ErrConfig, c.want)
		}
		x.config.Start = firstCheckpoint(t)
		n.start(4)
		n.NoError(n.ended(4))
		n.Len(n.status(4).Members, 5)
	})
}

func TestHeightsOutsideTheChainAreNotDecided(t *testing.T) {
	withToys(t, chainedToy(), func(n *toyNet) {
		n.NoError(n.learnFirst())
		for height, want := range []error{host.ErrNotDecided, nil, host.ErrNotDecided} {
			_, err := n.nodes[4].Decision(n.ctx, uint64(height))
			n.ErrorIs(err, want, "height %d", height)
		}
	})
}
