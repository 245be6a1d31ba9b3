package scenarios_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/canon"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/internal/roster"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// toyLog is a log whose rules tell the host only what a test needs.
func toyLog(rules ...toyRule) host.LogFamily[*toy] {
	return host.LogFamily[*toy]{
		Name: "toy", Messages: canon.NewCodec(toyQuery{}), WriteBytes: func(rule.Message) int { return 0 }, Changes: host.JointChanges,
		Table: func(replog.Setup) rule.Table[*toy] {
			return rule.Table[*toy]{Rules: rules, New: func(s *rule.Space) *toy {
				return &toy{count: rule.Volatile(s, "count", uint64(0)), timer: s.Timer("timer")}
			}}
		},
	}
}

// toyLeader leads in term 1 and answers reads. It sends the host these messages as it starts.
func toyLeader(messages ...any) []toyRule {
	return []toyRule{
		rule.Upon("lead", func(tx *rule.Tx, p *toy) bool { return tx.Given("once", p.count.Get(tx) == 0) }, func(tx *rule.Tx, p *toy) {
			p.count.Set(tx, 1)
			tx.Send(rule.Host, replog.Leadership{Term: 1, Known: true})
			for _, m := range messages {
				tx.Send(rule.Host, m)
			}
		}),
		toyOn("read", func(tx *rule.Tx, _ *toy, m replog.Read) { tx.Send(rule.Host, replog.Readable{ID: m.ID}) }),
	}
}

func committed(e replog.Entry) replog.Committed {
	return replog.Committed{First: 1, Entries: []replog.Entry{e}}
}

// withLog runs a test on node 0, the only member of a log, which has not started. No call waits for over a minute.
func withLog(t *testing.T, p host.Protocol, test func(n *toyNet, x *toyNode)) {
	t.Helper()
	withToys(t, p, func(n *toyNet) {
		x, unlimited := n.nodes[0], n.ctx
		x.config.Members, x.config.Log.Machine = toyMembers(1), new(durableCounter)
		limited, cancel := env.WithTimeout(n.ctx, time.Minute)
		defer cancel()
		n.ctx = limited
		test(n, x)
		n.ctx = unlimited
	})
}

func (n *toyNet) introduce(m host.LogMember) error {
	return stm.Do(n.ctx, func(tx *stm.Tx) error { return n.nodes[0].Log().Introduce(tx, m) })
}

// startJoiner starts node 0 with an empty store, to wait until node 1 adds it.
func (n *toyNet) startJoiner() {
	c := &n.nodes[0].config.Log
	c.Join, c.Members = true, []host.LogMember{{ID: toyID(1)}}
	n.start(0)
}

// rosterFrame returns the message in which node 1 lists itself and node 0 as voters of a cluster.
func (n *toyNet) rosterFrame(cluster chain.Hash) []byte {
	r, err := roster.First(cluster, nil, []roster.Addition{{ID: toyID(0)}, {ID: toyID(1)}}, 0)
	n.NoError(err)
	return frameOf(r)
}

func frameOf(r roster.Roster) []byte {
	return roster.NewCodec(toyLog().Messages, 0).Encode(roster.Frame{Origin: r.Origin, Version: r.Version, Body: r})
}

func TestLogRefusesToStartWithoutItsOwnPlace(t *testing.T) {
	for _, c := range []struct {
		want   error
		text   string
		change func(*toyNet, *host.Config)
	}{
		{host.ErrConfig, "Log.Join needs Log.Members", func(_ *toyNet, c *host.Config) { c.Members, c.Log.Join = nil, true }},
		{host.ErrDataLost, "RequireState is set", func(_ *toyNet, c *host.Config) { c.RequireState = true }},
		{host.ErrConfig, "not among the first members", func(_ *toyNet, c *host.Config) { c.Self = toyID(1) }},
		{host.ErrOtherCluster, "belongs to member", func(n *toyNet, c *host.Config) {
			n.start(0)
			c.Self = toyID(1)
		}},
	} {
		withLog(t, toyLog(), func(n *toyNet, x *toyNode) {
			c.change(n, &x.config)
			n.start(0)
			n.refused(n.ended(0), c.want, c.text)
		})
	}
}

func TestLogWritesNothingToARestoredStore(t *testing.T) {
	withLog(t, toyLog(), func(n *toyNet, _ *toyNode) {
		n.markRestored(0)
		n.start(0)
		n.ErrorIs(n.ended(0), store.ErrRestored)
		n.Zero(n.keys(0, "log/"))
	})
}

// volatileCounter is no DurableMachine.
func volatileCounter() host.StateMachine { return struct{ host.StateMachine }{new(durableCounter)} }

func fixedLogConfig() host.LogConfig {
	return host.LogConfig{Machine: volatileCounter(), Members: []host.LogMember{{ID: toyID(0)}}}
}

func TestReplicaOfALogRunsOnlyOnce(t *testing.T) {
	for _, p := range []host.Protocol{raft.Protocol(), raft.FixedProtocol()} {
		withLog(t, p, func(n *toyNet, x *toyNode) {
			x.config.Log = fixedLogConfig()
			n.runFor(0, time.Second)
			n.sleep(2 * time.Second)
			n.ErrorIs(n.ended(0), context.DeadlineExceeded)
			n.refused(x.Run(n.ctx), host.ErrConfig, "Run was called before")
		})
	}
}

func TestFixedLogHasNoBackupsAndNoOtherMembers(t *testing.T) {
	withLog(t, raft.FixedProtocol(), func(n *toyNet, x *toyNode) {
		x.config.Log = fixedLogConfig()
		n.start(0)
		_, err := x.Log().Export(n.ctx, io.Discard, host.ExportOptions{})
		n.ErrorIs(err, errors.ErrUnsupported)
		_, err = x.Log().Bootstrap(n.ctx, new(bytes.Buffer))
		n.ErrorIs(err, errors.ErrUnsupported)
		n.ErrorIs(n.introduce(host.LogMember{ID: toyID(1)}), errors.ErrUnsupported)
		n.ErrorIs(n.deliver(0, toyID(1), nil), host.ErrNotMember)
	})
}

func TestJoinerDoesNothingForACluster(t *testing.T) {
	withLog(t, toyLog(), func(n *toyNet, x *toyNode) {
		n.startJoiner()
		_, err := x.Log().Export(n.ctx, io.Discard, host.ExportOptions{})
		n.refused(err, host.ErrNotMember, "has not joined")
		n.refused(n.introduce(host.LogMember{ID: toyID(2)}), host.ErrNotMember, "has not joined")
		_, err = x.Log().Bootstrap(n.ctx, new(bytes.Buffer))
		n.refused(err, host.ErrConfig, "a replica that has not run")
		n.refused(n.deliver(0, toyID(1), n.rosterFrame(chain.Hash{1})), host.ErrOtherCluster, "is in cluster")
	})
}

// A voter has had a store, so this one has lost it.
func TestEmptiedVoterRemembersItsLossThroughAPowerCut(t *testing.T) {
	withLog(t, toyLog(), func(n *toyNet, _ *toyNode) {
		n.startJoiner()
		n.NoError(n.deliver(0, toyID(1), n.rosterFrame(chain.Hash{})))
		n.sleep(time.Millisecond)
		n.refused(n.ended(0), host.ErrDataLost, "with another store")
		n.start(0)
		n.refused(n.ended(0), host.ErrDataLost, "with another store")
	})
}

func TestMembersAndFramesOfALogAreBounded(t *testing.T) {
	withLog(t, toyLog(), func(n *toyNet, x *toyNode) {
		n.start(0)
		meta := string(make([]byte, host.MemberMetaBytesMax))
		n.ErrorContains(n.introduce(host.LogMember{ID: toyID(1), Meta: meta + "x"}), "limit is 4096")
		n.NoError(n.introduce(host.LogMember{ID: toyID(1), Meta: meta}))
		n.Len(toyQueryOf(n, x.Log().Peers), 1)
		n.refused(n.deliver(0, toyID(1), make([]byte, x.Log().MessageBytes()+1)), host.ErrMessage, "limit is 12582912")
	})
}

func TestOnlyALeaderHandsOverAndOnlyToAnotherVoter(t *testing.T) {
	withLog(t, toyLog(), func(n *toyNet, x *toyNode) {
		n.start(0)
		n.ErrorIs(x.Log().TransferLeadership(n.ctx, toyID(1)), replog.ErrNotLeader)
	})
	withLog(t, toyLog(toyLeader()...), func(n *toyNet, x *toyNode) {
		x.config.Log.Members = []host.LogMember{{ID: toyID(0)}, {ID: toyID(1), Learner: true}}
		n.start(0)
		for _, to := range []consensus.ID{toyID(0), toyID(1), "stranger"} {
			n.refused(x.Log().TransferLeadership(n.ctx, to), replog.ErrInvalidTarget, "is not another voter")
		}
	})
}

func TestLogStopsAtWhatItCannotApply(t *testing.T) {
	for _, c := range []struct {
		message any
		want    string
	}{
		{committed(replog.Entry{Term: 1, ID: 1}), "entry 1 is of an unknown kind"},
		{committed(replog.Entry{Term: 1, ID: 1, Data: []byte{2}}), "entry 1 is of an unknown kind"},
		{toyQuery{}, "which package replog does not define"},
	} {
		withLog(t, toyLog(toyLeader(c.message)...), func(n *toyNet, _ *toyNode) {
			n.start(0)
			n.ErrorContains(n.ended(0), c.want)
		})
	}
}

func TestBackupHasNoGapBetweenStateAndLog(t *testing.T) {
	export := func(first uint64) (err error) {
		tail := toyOn("tail", func(tx *rule.Tx, _ *toy, m replog.ReadTail) { tx.Send(rule.Host, replog.Tail{ID: m.ID, First: first}) })
		withLog(t, toyLog(append(toyLeader(committed(replog.Entry{Term: 1})), tail)...), func(n *toyNet, x *toyNode) {
			n.start(0)
			_, err = x.Log().Export(n.ctx, io.Discard, host.ExportOptions{})
		})
		return err
	}
	require.NoError(t, export(2))
	require.ErrorContains(t, export(3), "the log continues at entry 3, but the state ends at entry 1")
}

func (n *toyNet) addVoter(ctx context.Context) error {
	return n.nodes[0].Log().ChangeMembers(ctx, host.MemberChange{Add: []host.LogMember{{ID: toyID(1)}}})
}

func TestChangeOfMembersWaitsForTheOneBefore(t *testing.T) {
	withLog(t, toyLog(toyLeader()...), func(n *toyNet, _ *toyNode) { // it commits nothing
		n.start(0)
		impatient, cancel := env.WithTimeout(n.ctx, time.Second)
		defer cancel()
		n.ErrorIs(n.addVoter(impatient), context.DeadlineExceeded)
		n.refused(n.addVoter(n.ctx), replog.ErrChangeInProgress, "an earlier call")
	})
	joint := committed(replog.Entry{Term: 1, Config: &replog.Config{Voters: []rule.Peer{0}, Outgoing: []rule.Peer{0}}})
	withLog(t, toyLog(toyLeader(joint)...), func(n *toyNet, _ *toyNode) {
		n.start(0)
		n.refused(n.addVoter(n.ctx), replog.ErrChangeInProgress, "an earlier leader")
	})
}

func TestChangeOfMembersEndsWithItsLeadership(t *testing.T) {
	for _, next := range []replog.Leadership{{Term: 1}, {Term: 2, Known: true}} {
		rules := append(toyLeader(),
			toyOn("commit", func(tx *rule.Tx, p *toy, m replog.Propose) {
				tx.Send(rule.Host, committed(replog.Entry{Term: 1, ID: m.ID, Data: m.Data}))
				p.count.Set(tx, 2)
				p.timer.Arm(tx, 20*time.Millisecond)
			}),
			rule.Upon("step down", func(tx *rule.Tx, p *toy) bool {
				return tx.Given("due", p.count.Get(tx) == 2 && p.timer.Expired(tx))
			}, func(tx *rule.Tx, p *toy) {
				p.count.Set(tx, 3)
				tx.Send(rule.Host, next)
			}))
		withLog(t, toyLog(rules...), func(n *toyNet, _ *toyNode) {
			n.start(0)
			n.refused(n.addVoter(n.ctx), replog.ErrLeadershipLost, "term 1 is over")
		})
	}
}

func TestSnapshotThatALogStartsFromIsDeletedAfterTheNext(t *testing.T) {
	withLog(t, raft.Protocol(), func(n *toyNet, x *toyNode) {
		for range 2 {
			x.config.Log.Machine = volatileCounter()
			n.start(0)
			n.sleep(time.Second)
			_, err := x.Log().Propose(n.ctx, nil)
			n.NoError(err)
			_, err = x.Snapshot(n.ctx)
			n.NoError(err)
			n.sleep(time.Second)
			n.Equal(1, n.keys(0, "log//snapshots/r"))
		}
	})
}

func TestFollowerDeclinesRequestsAndNamesTheLeader(t *testing.T) {
	withLog(t, toyLog(toyLeader(replog.Leadership{Term: 2, Known: true, Leader: 1})...), func(n *toyNet, x *toyNode) {
		x.config.Members, x.config.Log.CommandBytes = toyMembers(2), 3
		n.start(0)
		_, err := x.Log().Read(n.ctx)
		n.refused(err, replog.ErrNotLeader, "the leader is node1")
		_, err = x.Log().Submit(n.ctx, []byte("abc"))
		n.refused(err, replog.ErrNotLeader, "the leader is node1")
		_, err = x.Log().Submit(n.ctx, []byte("abcd"))
		n.refused(err, replog.ErrTooLarge, "4 bytes, limit is 3")
	})
}

func TestRemovedMemberSaysSoAlsoAfterAPowerCut(t *testing.T) {
	withLog(t, toyLog(), func(n *toyNet, x *toyNode) {
		x.config.Members = toyMembers(2)
		n.start(0)
		r, err := roster.First(chain.Hash{}, []byte("toy/"), []roster.Addition{{ID: toyID(0)}, {ID: toyID(1)}}, 0)
		n.NoError(err)
		r.Members, r.Config.Voters = r.Members[1:], r.Config.Voters[1:]
		n.NoError(n.deliver(0, toyID(1), frameOf(r.At(5))))
		n.sleep(time.Millisecond)
		n.start(0)
		_, err = x.Log().Read(n.ctx)
		n.refused(err, host.ErrNotMember, "was removed")
	})
}
