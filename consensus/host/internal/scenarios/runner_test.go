package scenarios_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/canon"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

func (n *toyNet) receiveRaw(i int, fact []byte, bodies ...[]byte) error {
	return stm.Do(n.ctx, func(tx *stm.Tx) error { return n.nodes[i].Receive(tx, "peer", fact, bodies...) })
}

func (n *toyNet) deliver(i int, from consensus.ID, message []byte) error {
	return stm.Do(n.ctx, func(tx *stm.Tx) error { return n.nodes[i].Deliver(tx, from, message) })
}

// sendingToy sends one message as it starts.
func sendingToy(to rule.Peer, message any) host.Family[*toy] {
	return toyFamily(host.Traits{}, toyOn("send", func(tx *rule.Tx, _ *toy, _ host.Applied) { tx.Send(to, message) }))
}

func TestDirectMessageMustHaveAHeadAndFitTheLimit(t *testing.T) {
	withToys(t, samplingToy(), func(n *toyNet) {
		n.nodes[1].config.Limits.FactBytes = 200
		n.start(1)
		ask := func(bytes int) []byte { return append([]byte{1}, make([]byte, bytes-1)...) }
		n.NoError(n.deliver(1, toyID(2), ask(9)))
		n.refused(n.deliver(1, toyID(2), ask(8)), host.ErrMessage, "the least is 9")
		n.refused(n.deliver(1, toyID(2), ask(201)), host.ErrRefused, "limit is 200")
		n.refused(n.deliver(1, toyID(2), []byte{9, 8: 0}), host.ErrMessage, "no direct message of kind 9")
	})
	withToys(t, chainedToy(), func(n *toyNet) {
		n.start(1)
		n.refused(n.deliver(1, toyID(2), []byte{1, 8: 0}), host.ErrMessage, "no direct message of kind 1")
	})
}

func TestReplicaStopsRatherThanSendWhatPeersWouldRefuse(t *testing.T) {
	declared := sendingToy(1, toyQuery{})
	declared.Direct = canon.NewCodec(toyQuery{})
	for want, f := range map[string]host.Protocol{
		"in neither Family.Facts nor Family.Direct": sendingToy(1, toyQuery{}),
		"toyQuery has":           declared,
		"Limits.FactBytes is 50": chainedToy(),
	} {
		withToys(t, f, func(n *toyNet) {
			n.nodes[0].config.Limits.FactBytes = 50
			n.start(0)
			n.refused(n.ended(0), host.ErrConfig, want)
		})
	}
}

func TestRulesMustNotBeAheadOfTheLog(t *testing.T) {
	ahead := host.Entered{View: host.View{Height: 2}}
	withToys(t, sendingToy(rule.Host, ahead), func(n *toyNet) { // as if they had been stored there
		n.start(0)
		n.ErrorIs(n.ended(0), host.ErrDataLost)
	})
	later := toyFamily(host.Traits{Ticks: true}, toyOn("enter", func(tx *rule.Tx, _ *toy, _ host.Tick) { tx.Send(rule.Host, ahead) }))
	withToys(t, later, func(n *toyNet) {
		n.start(0)
		n.refused(n.ended(0), rule.ErrBroken, "before height 1 was applied")
	})
}

// slowBuilder takes half a minute to prepare a payload.
type slowBuilder struct{ *toyApp }

func (a slowBuilder) Prepare(ctx context.Context, height uint64, room int) ([]byte, error) {
	if err := env.Sleep(ctx, 30*time.Second); err != nil {
		return nil, err
	}
	return a.toyApp.Prepare(ctx, height, room)
}

// A long gap between two events counts as a pause of the process, so the host has to wake by itself.
func TestLongJobCountsInFullWithoutOtherEvents(t *testing.T) {
	withToys(t, sendingToy(rule.Host, host.Build{Height: 1}), func(n *toyNet) {
		x := n.nodes[0]
		x.config.App, x.config.Pace.First = slowBuilder{x.app}, 5*time.Second
		n.start(0)
		n.sleep(time.Minute)
		n.Contains(n.status(0).Waiting, "a block has taken 30s")
	})
}

// learnFirst gives replica 4 the first decision, and returns the error with which that stops it.
func (n *toyNet) learnFirst() error {
	n.start(4)
	_ = n.nodes[4].Learn(n.ctx, "peer", 1, firstToyDecision()) // the replica may stop before it answers
	n.sleep(time.Millisecond)
	return n.ended(4)
}

func TestAnnouncedChangeOfMembersMustHappen(t *testing.T) {
	f := chainedToy()
	f.Traits.Adopts = true
	for changeAt, want := range map[int]error{1: nil, 2: host.ErrDiverged} {
		withToys(t, f, func(n *toyNet) {
			x := n.nodes[4]
			x.app.changeAt = changeAt
			x.config.App = struct {
				*toyApp
				host.EpochEnder
			}{x.app, endingToyApp{&toyApp{changeAt: 1}}}
			n.ErrorIs(n.learnFirst(), want)
		})
	}
}

func TestWitnessMustBePossibleInEveryEpoch(t *testing.T) {
	f := chainedToy()
	f.Traits.Witness = func(total consensus.Weight) consensus.Weight { return 5 - total }
	withToys(t, f, func(n *toyNet) {
		n.changeAt(1)
		n.refused(n.learnFirst(), host.ErrConfig, "Traits.Witness of toy is 0")
	})
}

func TestRouterHearsOfAViolation(t *testing.T) {
	withToys(t, chainedToy(), func(n *toyNet) {
		n.start(1)
		network, err := simnet.New(simnet.Config{}).Join(n.ctx, "self", simnet.NodeConfig{})
		n.NoError(err)
		var reported error
		router := host.NewRouter(host.RouterConfig{Network: network, Report: func(_ context.Context, _ string, err error) { reported = err }})
		n.NoError(n.nodes[4].machine.Start(n.ctx, func(ctx context.Context) error { return router.Serve(ctx, n.nodes[1].Replica) }))
		n.sleep(time.Millisecond)
		n.receive(1, "peer", toyVote(4, 1))
		var violation *p2p.Violation
		n.ErrorAs(reported, &violation)
		n.EqualValues("peer", violation.Peer)
	})
}

// runFor starts a replica that shuts down in good order after a time.
func (n *toyNet) runFor(i int, d time.Duration) {
	x := n.nodes[i]
	x.config.Store = n.offline(i).Store
	var err error
	x.Replica, err = n.protocol.New(x.config)
	n.NoError(err)
	n.NoError(x.machine.Start(n.ctx, func(ctx context.Context) error {
		ctx, cancel := env.WithTimeout(ctx, d)
		defer cancel()
		return x.Run(ctx)
	}))
}

func TestMemberProposesNoPayloadThatItsApplicationRefuses(t *testing.T) {
	withToys(t, chainedToy(), func(n *toyNet) {
		x := n.nodes[0]
		x.app.judge = func(context.Context) error { return errors.New("invalid") }
		n.start(0)
		n.Zero(n.status(0).Stats.Signed)
		x.app.judge = nil
		n.sleep(x.config.Pace.First)
		n.Equal(1, n.count(0, host.EventBuilt))
	})
}

func TestSnapshotRequestEndsWithRun(t *testing.T) {
	withToys(t, chainedToy(), func(n *toyNet) {
		x := n.nodes[4]
		x.config.Members = nil // so Run ends before it knows any
		n.start(4)
		_, err := x.Snapshot(n.ctx)
		n.ErrorIs(err, host.ErrStopped)

		x.config.Members = toyMembers(4)
		x.config.App = &streamedApp{saveTime: time.Hour}
		n.runFor(4, time.Second)
		n.NoError(x.Learn(n.ctx, "peer", 1, firstToyDecision()))
		_, err = x.Snapshot(n.ctx)
		n.ErrorIs(err, host.ErrStopped)
	})
}
