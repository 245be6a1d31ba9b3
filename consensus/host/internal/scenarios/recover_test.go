package scenarios_test

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/internal/records"
	"github.com/synodkit/synod/consensus/internal/wire"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/store"
)

// offline syncs a replica's store, stops the replica, and returns the store.
func (n *toyNet) offline(i int) records.Space {
	if toyQueryOf(n, n.nodes[i].machine.Up) {
		n.NoError(records.Space{Store: n.nodes[i].config.Store}.Commit(n.ctx, new(store.Batch)))
	}
	n.crash(i)
	st, err := n.nodes[i].disk.Open(n.ctx)
	n.NoError(err)
	return records.Space{Store: st, Protocol: "toy"}
}

func (n *toyNet) put(space records.Space, key, value []byte) {
	b := new(store.Batch)
	b.Put(key, value)
	n.NoError(space.Commit(n.ctx, b))
}

// markRestored replaces the disk of a replica by one that is restored from a checkpoint of it.
func (n *toyNet) markRestored(i int) store.Store {
	var checkpoint bytes.Buffer
	_, err := store.WriteCheckpoint(n.ctx, &checkpoint, n.offline(i).Store)
	n.NoError(err)
	n.nodes[i].disk = simdisk.New(simdisk.Config{})
	st := n.offline(i).Store
	_, err = store.Restore(n.ctx, st, &checkpoint)
	n.NoError(err)
	return st
}

func toyWithEras() host.Family[*toy] {
	f := chainedToy()
	f.Traits.Version, f.Traits.StrictFrom = 1, 1
	return f
}

func (n *toyNet) beginEra(i int, era uint64) error {
	_, err := host.Recover(n.ctx, n.protocol, host.RecoverConfig{Store: n.offline(i), Self: toyID(i), Restart: true, Era: era})
	return err
}

func TestRecoverRefusesWhatItCannotDo(t *testing.T) {
	logWithHook := toyLog()
	logWithHook.Recover = func(*rule.Tx, *toy, host.Recovery) error { return nil }
	st, self := store.NewMemory(), toyID(0)
	for _, c := range []struct {
		protocol host.Protocol
		config   host.RecoverConfig
		want     string
	}{
		{nil, host.RecoverConfig{Store: st, Self: self}, "needs a protocol, Store and Self"},
		{chainedToy(), host.RecoverConfig{Self: self}, "needs a protocol, Store and Self"},
		{chainedToy(), host.RecoverConfig{Store: st}, "needs a protocol, Store and Self"},
		{chainedToy(), host.RecoverConfig{Store: st, Self: self, Restart: true, Era: 1}, "has no eras"},
		{toyWithEras(), host.RecoverConfig{Store: st, Self: self, Era: 1}, "only a restart of all members"},
		{logWithHook, host.RecoverConfig{Store: st, Self: consensus.ID(strings.Repeat("a", 257))}, "an ID has 257 bytes"},
		{logWithHook, host.RecoverConfig{Store: st, Self: self, Members: []consensus.ID{self}}, "the copy has no log"},
	} {
		_, err := host.Recover(t.Context(), c.protocol, c.config)
		requireRefusal(t, err, host.ErrConfig, c.want)
	}
	_, err := host.Recover(t.Context(), chainedToy(), host.RecoverConfig{Store: st, Self: self})
	require.NoError(t, err)
}

func TestRecoverHookRunsOnARestoredStoreAndMayRefuse(t *testing.T) {
	for _, verdict := range []error{nil, errors.New("the copy is too old")} {
		f := chainedToy()
		f.Recover = func(*rule.Tx, *toy, host.Recovery) error { return verdict }
		withToys(t, f, func(n *toyNet) {
			n.start(1)
			_, err := host.Recover(n.ctx, f, host.RecoverConfig{Store: n.markRestored(1), Self: toyID(1)})
			n.ErrorIs(err, verdict)
		})
	}
}

func TestRestartNeedsAnUnusedEra(t *testing.T) {
	withToys(t, toyWithEras(), func(n *toyNet) {
		n.refused(n.beginEra(4, 0), host.ErrEra, "got 0, and the copy is of era 0")
		n.NoError(n.beginEra(4, 2))
		n.start(4)
		n.EqualValues(2, n.status(4).Era)
		n.refused(n.beginEra(4, 2), host.ErrEra, "the copy is of era 2")
		n.refused(n.beginEra(4, wire.EraMax+1), host.ErrEra, "limit is")
		n.NoError(n.beginEra(4, wire.EraMax))
	})
}

func TestNothingOfAnAbandonedEraCounts(t *testing.T) {
	f := toyWithEras()
	f.Facts[1] = host.Facts("vote", host.Admission[uint64, toyBlock]{View: func(height uint64) host.View { return host.View{Height: height} }})
	withToys(t, f, func(n *toyNet) {
		x := n.nodes[4]
		n.NoError(n.beginEra(4, 1))
		n.start(4)
		n.receive(4, "peer", toyVote(2, 1))
		n.Zero(n.status(4).Stats.Admitted)
		n.Empty(x.blamed, "the peer may have missed the restart")
		n.refused(x.Learn(n.ctx, "peer", 1, firstToyDecision()), host.ErrRefused, "has begun era 1")
		n.refused(n.verifier().CheckEra(x.config.Store, firstToyDecision()), host.ErrRefused, "has begun era 1")

		x.config.Start = firstCheckpoint(t)
		n.start(4)
		n.refused(n.ended(4), host.ErrConfig, "has begun era 1")
	})
}

func TestRestartRefusesAStoreThatDoesNotFit(t *testing.T) {
	for _, c := range []struct {
		want   error
		text   string
		change func(*toyNet, *toyNode, records.Space)
	}{
		{nil, "", func(*toyNet, *toyNode, records.Space) {}},
		{host.ErrConfig, "the store is of", func(_ *toyNet, x *toyNode, _ records.Space) { x.config.Cluster[0]++ }},
		{host.ErrConfig, "switched to version 1", func(_ *toyNet, x *toyNode, _ records.Space) {
			x.config.Versions = host.VersionConfig{Ceiling: new(uint32)}
		}},
		{host.ErrDiverged, "not what it was before", func(_ *toyNet, x *toyNode, _ records.Space) { x.app.salt = "other" }},
		{host.ErrDiverged, "not what it was before", func(_ *toyNet, x *toyNode, _ records.Space) { x.app.changeAt = 1 }},
		{host.ErrDiverged, "not what it was before", func(n *toyNet, _ *toyNode, space records.Space) {
			n.put(space, space.Key(records.Decisions, 1), toyDecision(1, toyBody(wire.Body{Height: 1, Token: 1, Payload: []byte("1/")})))
		}},
	} {
		withToys(t, toyWithEras(), func(n *toyNet) {
			x := n.nodes[4]
			x.config.Versions.Floor = 1
			n.start(4)
			n.NoError(x.Learn(n.ctx, "peer", 1, firstToyDecision()))
			c.change(n, x, n.offline(4))
			n.start(4)
			n.ErrorIs(n.ended(4), c.want, c.text)
			if c.want != nil {
				n.ErrorContains(n.ended(4), c.text)
			}
		})
	}
}

// The journal of another member's store may hold a vote of this one, which its rules do not know of.
func TestJournalIsReplayedOnlyWithTheFactsOfOtherMembers(t *testing.T) {
	format := toyFormat(chain.Hash{}, "toy")
	for author, want := range map[int]error{2: nil, 4: host.ErrMessage, 1: host.ErrDataLost} {
		withToys(t, chainedToy(), func(n *toyNet) {
			space := n.offline(1)
			n.put(space, space.Key(records.Journal, 1, 0), format.EncodeEntry([][]byte{format.EncodeFact(toyVote(author, 1))}))
			n.start(1)
			n.ErrorIs(n.ended(1), want)
			n.Equal(want == nil, n.status(1).Stats.Admitted == 1)
		})
	}
}

func TestLossOfDataIsRememberedThroughAPowerCut(t *testing.T) {
	withToys(t, chainedToy(), func(n *toyNet) {
		n.start(1)
		n.receive(1, "peer", toyVote(1, 1))
		n.ErrorIs(n.ended(1), host.ErrDataLost)
		n.start(1)
		n.ErrorIs(n.ended(1), host.ErrDataLost)
	})
}
