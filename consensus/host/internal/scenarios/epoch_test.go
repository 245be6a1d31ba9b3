package scenarios_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/wire"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

func (n *toyNet) verifier() *host.Verifier {
	v, err := host.NewVerifier(n.protocol, chain.Hash{}, toyVerify)
	n.NoError(err)
	return v
}

func (n *toyNet) decision(height uint64) []byte {
	raw, err := n.nodes[0].Decision(n.ctx, height)
	n.NoError(err)
	return raw
}

// changeAt makes a height add the fifth member, and returns both epochs.
func (n *toyNet) changeAt(height int) []host.Validators {
	for _, x := range n.nodes {
		x.app.changeAt = height
	}
	set, err := consensus.NewSet(toyMembers(4)...)
	n.NoError(err)
	first := host.Validators{First: 1, Members: set}
	second, err := first.After(uint64(height), toyMembers(5))
	n.NoError(err)
	return []host.Validators{first, second}
}

type endingToyApp struct{ *toyApp }

func (a endingToyApp) EndsEpoch(payload []byte) bool { return toyAt(a.changeAt, payload) }

func TestDescendantsOfAnEpochsLastDecisionAreDiscarded(t *testing.T) {
	for _, announced := range []bool{false, true} {
		withToys(t, chainedToy(), func(n *toyNet) {
			n.changeAt(3)
			validated := 0
			n.nodes[1].app.judge = func(context.Context) error { validated++; return nil }
			for _, x := range n.nodes {
				if announced {
					x.config.App = endingToyApp{x.app}
				}
			}
			n.start(0, 1, 2, 3, 4)
			n.reach(3, 0, 1, 4)
			n.Equal(announced, validated == 3, "a placeholder does not reach the application")
			n.crash(3) // the new member is needed
			n.reach(6, 0, 1, 2, 4)
			var fourth []host.Event
			for _, e := range n.nodes[1].events {
				if e.Height == 4 && (e.Kind == host.EventDiscarded || e.Kind == host.EventDecided) {
					fourth = append(fourth, e)
				}
			}
			n.Len(fourth, 2)
			n.Equal(host.EventDiscarded, fourth[0].Kind)
			n.NotEqual(fourth[0].Body, fourth[1].Body)
			n.Zero(n.keys(1, "rule/toy-0"))
		})
	}
}

func TestThirdPartyVerifiesDecisionsAcrossEpochs(t *testing.T) {
	withToys(t, chainedToy(), func(n *toyNet) {
		epochs, app, v := n.changeAt(2), n.nodes[0].app, n.verifier()
		n.start(0, 1, 2, 3)
		n.reach(4, 0)
		for i, payload := range app.applied[:4] {
			raw := append(app.proofs[uint64(i+1)], payload...)
			proven, err := v.Decision(epochs[i/2], raw)
			n.NoError(err)
			n.Equal(host.Proven{Height: uint64(i + 1), Payloads: [][]byte{[]byte(payload)}}, proven)
			_, err = v.Decision(epochs[1-i/2], raw)
			n.ErrorIs(err, host.ErrRefused)
		}
		for i := range n.decision(1) {
			raw := slices.Clone(n.decision(1))
			raw[i]++
			_, err := v.Decision(epochs[0], raw)
			n.Error(err, "byte %d", i)
		}

		n.start(4)
		late := n.nodes[4]
		n.ErrorIs(late.Learn(n.ctx, "peer", 1, n.decision(2)), host.ErrRefused)
		n.ErrorIs(late.Learn(n.ctx, "peer", 1, n.decision(1)[:30]), host.ErrMessage)
		for _, height := range []uint64{1, 2, 1, 3} {
			n.NoError(late.Learn(n.ctx, "peer", height, n.decision(height)))
		}
		n.Equal(app.applied[:3], late.app.applied)
	})
}

func TestReplicaStartsFromACheckpoint(t *testing.T) {
	for height := 2; height <= 4; height++ { // before, at and after the change
		withToys(t, chainedToy(), func(n *toyNet) {
			epochs := n.changeAt(3)[:min(2, height-1)]
			n.start(0, 1, 2, 3)
			n.reach(5, 0)
			good := host.Checkpoint{Epochs: epochs, Decision: n.decision(uint64(height)), Snapshot: n.nodes[0].app.at(height)}
			for _, spoil := range []func(*host.Checkpoint){
				func(c *host.Checkpoint) { c.Decision[len(c.Decision)-1]++ },
				func(c *host.Checkpoint) { c.Epochs = c.Epochs[1:] },
				func(c *host.Checkpoint) { c.Snapshot.Height++ },
			} {
				bad := good
				bad.Decision = slices.Clone(good.Decision)
				spoil(&bad)
				n.nodes[4].config.Start = &bad
				n.start(4)
				n.ErrorIs(n.ended(4), host.ErrConfig)
				n.Zero(n.keys(4, "toy/"))
			}
			n.nodes[4].config.Start = &good
			n.crash(3)
			for _, goal := range []int{7, 9} {
				n.start(4)
				n.reach(goal, 0, 4)
			}
			n.NotContains(n.nodes[4].app.proofs, uint64(height))
			n.sleep(time.Millisecond)
			var tips [2][]byte
			for i := range tips {
				tips[i], _ = n.nodes[4*i].config.Store.Get([]byte("toy/tip"))
			}
			n.NotEmpty(tips[0])
			n.Equal(tips[0], tips[1], "with the rotation")
		})
	}
}

type storingToyApp struct{ *toyApp }

func (a storingToyApp) AppliedHeight(context.Context) (uint64, error) {
	return uint64(len(a.applied)), nil
}

func (a storingToyApp) Payload(_ context.Context, height uint64) ([]byte, error) {
	if int(height) > len(a.applied) {
		return nil, nil
	}
	return []byte(a.applied[height-1]), nil
}

func TestApplicationThatStoresPayloadsAndState(t *testing.T) {
	withToys(t, chainedToy(), func(n *toyNet) {
		x := n.nodes[0]
		x.config.App = storingToyApp{x.app}
		n.start(0, 1, 2)
		n.reach(4, 0)
		n.start(0)
		n.Zero(x.app.calls)
		n.Zero(n.keys(0, "toy/decision/"))
		proof, err := x.Proof(n.ctx, 2)
		n.NoError(err)
		n.Equal(x.app.proofs[2], proof)
		n.crash(1, 2)
		n.start(4)
		n.reach(4, 0, 4)
	})
}

func TestPersistentApplicationGetsOnlyWhatItLacks(t *testing.T) {
	withToys(t, chainedToy(), func(n *toyNet) {
		x := n.nodes[0]
		x.config.App = struct {
			*toyApp
			host.Persistent
		}{x.app, storingToyApp{x.app}}
		n.changeAt(2)
		n.start(0, 1, 2, 3)
		n.reach(6, 0)
		for has, calls := range []int{5, 5, 4, 3, 2, 1, 0} { // behind the snapshot of height 2, Restore is one
			x.app.applied = x.app.applied[:has]
			n.start(0)
			n.NoError(n.ended(0))
			n.Equal(calls, x.app.calls)
		}
	})
}

func TestPlaceholderAfterAnEpochNeverVerifies(t *testing.T) {
	withToys(t, chainedToy(), func(n *toyNet) {
		format := toyFormat(chain.Hash{}, "toy")
		for void, want := range map[bool]error{false: nil, true: host.ErrRefused} {
			_, err := n.verifier().Decision(n.changeAt(3)[0], toyDecision(4, format.EncodeBody(wire.Body{Height: 4, Void: void})))
			n.ErrorIs(err, want)
		}
	})
}

// toyDecision returns a decision of chainedToy that three members have signed.
func toyDecision(height uint64, body []byte) []byte {
	d := wire.Decision{Height: height, Bodies: [][]byte{body}}
	for author := range 3 {
		d.Facts = append(d.Facts, toyVote(author, height+1, func(f *wire.Fact) { f.Value = toyBlock{Height: height + 1, Parent: chain.HashOf(body)} }))
	}
	return toyFormat(chain.Hash{}, "toy").EncodeDecision(d)
}

func TestStatusHasNoLeaderBetweenEpochs(t *testing.T) {
	withToys(t, chainedToy(), func(n *toyNet) {
		n.changeAt(2)
		var between host.Status
		n.nodes[1].config.Events = func(ctx context.Context, e host.Event) {
			if e.Kind == host.EventEpoch && e.Epoch == 1 {
				between = stm.Peek(ctx, n.nodes[1].Status)
			}
		}
		n.start(0, 1, 2, 3)
		n.reach(3, 1)
		n.Len(between.Members, 5)
		n.Equal(-1, between.Leader)
		n.EqualValues(1, between.Epoch)
	})
}

func TestRestartRemembersTheStatesThatBodiesCommitTo(t *testing.T) {
	for _, persistent := range []bool{true, false} {
		withToys(t, chainedToy(), func(n *toyNet) {
			x, format := n.nodes[4], toyFormat(chain.Hash{}, "toy")
			x.config.SnapshotEvery = 3
			if persistent {
				x.config.App = storingToyApp{x.app}
			}
			n.start(4)
			var parent chain.Hash
			for height := uint64(1); height <= 3; height++ {
				body := format.EncodeBody(wire.Body{Height: height, Parent: parent, Payload: []byte("x")})
				n.NoError(x.Learn(n.ctx, "peer", height, toyDecision(height, body)))
				parent = chain.HashOf(body)
			}
			n.sleep(time.Millisecond)
			synced, err := x.config.Store.Apply(n.ctx, new(store.Batch), store.Durable)
			n.NoError(err)
			n.NoError(synced.Wait(n.ctx))
			n.start(4)
			for author, valid := range []bool{false, true, false} { // only the state of height 1 is three below
				body := format.EncodeBody(wire.Body{Height: 4, Parent: parent, StateLag: 3, State: chain.HashOf(x.app.at(author).State), Payload: []byte("4/")})
				proposal := toyVote(author, 4, func(f *wire.Fact) { f.Pool, f.Value = 0, toyBlock{4, chain.HashOf(body), parent} })
				n.NoError(stm.Do(n.ctx, func(tx *stm.Tx) error { return x.Receive(tx, "peer", format.EncodeFact(proposal), body) }))
				n.sleep(time.Millisecond)
				verdict := x.events[len(x.events)-1]
				n.Equal(host.EventValidated, verdict.Kind)
				n.Equal(valid, verdict.Err == nil, "%v", verdict.Err)
			}
		})
	}
}
