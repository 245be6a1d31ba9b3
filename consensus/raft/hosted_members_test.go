package raft

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

func ids(nodes ...*hostedNode) (all []consensus.ID) {
	for _, n := range nodes {
		all = append(all, n.id)
	}
	return all
}

func adding(n *hostedNode, learner bool) host.MemberChange {
	return host.MemberChange{Add: []host.LogMember{{ID: n.id, Meta: string(n.id), Learner: learner}}}
}

func replacing(old, with *hostedNode) host.MemberChange {
	return host.MemberChange{Add: []host.LogMember{member(with.id)}, Remove: ids(old)}
}

func TestHostedRequests(t *testing.T) {
	hostedWith(t, Protocol(), false, func(c *hostedCluster, l *hostedNode, o []*hostedNode) {
		var proposals []host.Proposal
		for range 2000 {
			p, err := l.Submit(c.ctx, nil)
			c.NoError(err)
			proposals = append(proposals, p)
		}
		for i, p := range proposals {
			result, err := stm.Atomically(c.ctx, p.Result)
			c.NoError(err)
			c.Equal(fmt.Sprint(i+1), string(result))
		}
		_, err := l.Propose(c.ctx, make([]byte, 1<<20))
		c.NoError(err)
		_, err = l.Propose(c.ctx, make([]byte, 1<<20+1))
		c.fails(err, replog.ErrDeclined, replog.ErrTooLarge)
		_, err = o[0].Read(c.ctx)
		c.EqualError(err, "replog: not the leader: the leader is "+string(l.id))
		for _, bad := range []host.MemberChange{{Remove: ids(c.nodes...)}, {Promote: []consensus.ID{"x"}}, {Promote: ids(l), Remove: ids(l)}} {
			c.fails(l.change(bad), replog.ErrDeclined, replog.ErrInvalidTarget)
		}
		o[0].reaches(l)
		c.NoError(l.TransferLeadership(c.ctx, o[0].id))
		o[0].write(1)
		_, err = l.stop().Propose(c.ctx, nil)
		c.ErrorIs(err, host.ErrStopped)
	})
}

func TestLearnerFollowsButDoesNotCount(t *testing.T) {
	hosted(t, func(c *hostedCluster, l *hostedNode, o []*hostedNode) {
		d := c.joiner("d", o[0])
		c.NoError(l.change(adding(d, true)))
		l.write(3)
		d.reaches(l)
		c.False(d.status().Voting)
		c.ErrorIs(l.TransferLeadership(c.ctx, "d"), replog.ErrInvalidTarget)
		c.wait(time.Second)
		d.stop()
		l.write(5)
		c.wait(time.Second)
		s := l.status()
		c.Equal(host.LogMemberStatus{Meta: "d", Learner: true, Match: s.Height - 5, Lag: 5}, s.Log.Members[3])
		c.Equal(l.id, s.Members[s.Leader].ID)

		d.start().reaches(l)
		o[0].stop()
		o[1].stop()
		_, err := l.Propose(c.ctx, nil)
		c.fails(err, replog.ErrUncertain, replog.ErrLeadershipLost)
		c.wait(4 * time.Second)
		c.Contains(l.status().Explain(nil), fmt.Sprintf("no votes from %s, %s", o[0].id, o[1].id))

		o[0].start()
		l = c.leader()
		c.NoError(l.change(host.MemberChange{Promote: ids(d), Demote: ids(o[1])}))
		c.NoError(l.TransferLeadership(c.ctx, "d"))
		l.stop()
		d.write(1)
	})
}

func TestReplacementsOutlastTheServerNumbers(t *testing.T) {
	long.SkipUnlessWide(t)
	for _, changes := range []host.VoterChanges{host.JointChanges, host.SingleChanges} {
		p, replacements := Protocol(), ServersMax+3
		p.Changes = changes
		if changes == host.SingleChanges {
			p.Numbers, replacements = 4, 9
		}
		hostedWith(t, p, false, func(c *hostedCluster, l *hostedNode, _ []*hostedNode) {
			for i := range replacements {
				old := c.nodes[0]
				c.NoError(l.change(replacing(old, c.joiner(consensus.ID(fmt.Sprint("n", i)), l))))
				c.until("the news of the removal", func() bool { return old.status().Log.Removed })
				_, err := old.Propose(c.ctx, nil)
				c.ErrorIs(err, host.ErrNotMember)
				old.stop()
				c.nodes = c.nodes[1:]
				l = c.leader()
				l.write(1)
			}
			c.EqualValues(replacements, l.state.Count)
			c.Len(l.status().Members, 3)
		})
	}
}

func TestChangeThatWouldHaltTheClusterFails(t *testing.T) {
	hostedWith(t, Protocol(), false, func(c *hostedCluster, l *hostedNode, o []*hostedNode) {
		d := c.joiner("d", l).stop()
		c.spawn(func() {
			c.wait(time.Second)
			c.fails(l.change(host.MemberChange{Remove: ids(o[1])}), replog.ErrDeclined, replog.ErrChangeInProgress)
			c.fails(l.change(host.MemberChange{Remove: ids(d, d)}), replog.ErrDeclined, replog.ErrChangeInProgress)
		})
		c.fails(l.change(replacing(o[0], d)), replog.ErrUncertain, replog.ErrUnreachable)
		o[0].stop()
		c.ErrorIs(l.change(host.MemberChange{Remove: ids(o[1])}), replog.ErrUnreachable)
		l.write(1)
		for range 2 {
			c.NoError(l.change(replacing(o[0], d.stop().start())))
		}
		c.ElementsMatch([]host.LogMember{member(l.id), member(o[1].id), member("d")}, query(c.testCluster, l.Members))
	})
}

func TestRemovalOverrulesAnAddition(t *testing.T) {
	hostedWith(t, Protocol(), false, func(c *hostedCluster, l *hostedNode, _ []*hostedNode) {
		d := c.joiner("d", l).stop()
		addition := adding(d, false)
		addition.Since = query(c.testCluster, l.Applied) + 1
		c.spawn(func() {
			c.wait(time.Second)
			c.NoError(l.change(host.MemberChange{Remove: ids(d)}))
		})
		c.fails(l.change(addition), replog.ErrUncertain, replog.ErrInvalidTarget)
		c.until("the removal", func() bool { return len(l.status().Members) == 3 })
		c.wait(time.Second)
		c.fails(l.change(addition), replog.ErrDeclined, replog.ErrInvalidTarget)

		// A call that begins after the removal may add the member, whatever else has changed since.
		addition = adding(d, true)
		addition.Since = query(c.testCluster, l.Applied) + 1
		c.NoError(l.change(adding(c.joiner("e", l), true)))
		c.NoError(l.change(addition))
	})
}

func TestFixedVotersStillTakeLearners(t *testing.T) {
	p := Protocol()
	p.Changes = host.FixedVoters
	hostedWith(t, p, false, func(c *hostedCluster, l *hostedNode, _ []*hostedNode) {
		d := c.joiner("d", l)
		c.fails(l.change(adding(d, false)), replog.ErrDeclined, replog.ErrUnsupported)
		c.NoError(l.change(adding(d, true)))
		c.NoError(l.change(host.MemberChange{Remove: ids(d)}))
		c.Len(l.status().Members, 3)
	})
}

func TestMemberThatKnowsNoCurrentMemberNeedsASeed(t *testing.T) {
	hostedWith(t, Protocol(), false, func(c *hostedCluster, l *hostedNode, o []*hostedNode) {
		late := o[0].stop()
		c.NoError(l.change(replacing(o[1], c.joiner("d", l))))
		c.NoError(l.change(replacing(l, c.joiner("e", l))))
		o[1].stop()
		l.stop()
		c.leader().write(1)
		late.start()
		c.wait(10 * time.Second)
		c.Zero(late.state.Count)
		late.stop().config.Log.Members = []host.LogMember{member("e")}
		late.start().reaches(c.leader())
	})
}

func TestHostedMemberWithAnotherStoreIsRefused(t *testing.T) {
	hostedWith(t, Protocol(), true, func(c *hostedCluster, l *hostedNode, o []*hostedNode) {
		n := o[0]
		refused := func(want error, text string) {
			n.start()
			c.until("the refusal", func() bool { return n.exit != nil })
			c.ErrorIs(n.exit, want)
			c.ErrorContains(n.exit, text)
			n.stop()
		}
		l.write(30)
		n.reaches(l)
		n.stop().config.Cluster = chain.Hash{2}
		refused(host.ErrOtherCluster, "belongs to cluster")
		renamed := Protocol()
		renamed.Name = "other"
		n.config.Cluster, c.protocol = chain.Hash{1}, renamed
		refused(host.ErrOtherCluster, "protocol raft")
		c.protocol = Protocol()
		disk, synced := n.disk, n.synced
		n.synced = tally{}
		refused(host.ErrDataLost, "the state machine is at entry 0")
		n.wipe().synced = synced
		refused(host.ErrDataLost, "no log")
		for _, n.config.Log.Join = range []bool{false, true} {
			n.wipe()
			refused(host.ErrDataLost, "another store")
		}

		c.NoError(l.change(host.MemberChange{Remove: ids(n)}))
		c.NoError(l.change(adding(n, true)))
		n.disk, n.synced = disk, synced
		refused(host.ErrNotMember, "removed and added again")
		n.wipe().start().reaches(l)
		c.NoError(l.change(host.MemberChange{Promote: ids(n)}))
	})
}

func TestDeliverNamesWhatIsWrongWithASender(t *testing.T) {
	hostedWith(t, Protocol(), false, func(c *hostedCluster, l *hostedNode, o []*hostedNode) {
		// frames returns what a replica without a network would send to the leader.
		frames := func(edit func(*host.Config)) [][]byte {
			config := o[0].config
			config.Store = store.NewMemory()
			edit(&config)
			r, err := c.protocol.New(config)
			c.NoError(err)
			c.scope.Go("isolated", r.Run)
			c.wait(time.Millisecond)
			return query(c.testCluster, func(tx *stm.Tx) [][]byte { return r.Take(tx, l.id) })
		}
		deliver := func(from consensus.ID, messages ...[]byte) error {
			return stm.Do(c.ctx, func(tx *stm.Tx) error { return l.replica.Deliver(tx, from, messages...) })
		}
		c.fails(deliver("x", frames(func(*host.Config) {})...), host.ErrRefused, host.ErrNotMember)
		c.ErrorIs(deliver(o[0].id, frames(func(c *host.Config) { c.Cluster[0]++ })...), host.ErrOtherCluster)
		more := func(c *host.Config) { c.Log.Members = append(slices.Clip(c.Log.Members), member("x")) }
		c.ErrorIs(deliver(o[0].id, frames(more)...), host.ErrOtherCluster)
		c.ErrorIs(deliver(o[0].id, []byte("noise")), host.ErrMessage)
		_, err := l.replica.ServeSnapshot(c.ctx, "x", nil)
		c.ErrorIs(err, host.ErrNotMember)
		l.write(1)
	})
}

func TestGroupsShareAStore(t *testing.T) {
	hostedWith(t, Protocol(), false, func(c *hostedCluster, l *hostedNode, _ []*hostedNode) {
		second := c.node(l.id, []host.LogMember{member(l.id)})
		second.config.Cluster, second.config.Log.Group, second.config.Store = chain.Hash{2}, "second", l.config.Store
		r, err := c.protocol.New(second.config)
		c.NoError(err)
		c.scope.Go("second", r.Run)
		c.wait(3 * time.Second)
		second.Log = r.Log()
		second.write(30)
		l.write(25)
		c.Equal([]uint64{25, 30}, []uint64{l.state.Count, second.state.Count})
	})
}

func TestProtocolRejectsConfigurationsThatCannotWork(t *testing.T) {
	for text, edit := range map[string]func(*host.Config){
		"Machine is missing":      func(c *host.Config) { c.Log.Machine = nil },
		"Store is missing":        func(c *host.Config) { c.Store = nil },
		"Self: an ID has 0":       func(c *host.Config) { c.Self = "" },
		`Group is "a/b"`:          func(c *host.Config) { c.Log.Group = "a/b" },
		"Pace.First is 300ns":     func(c *host.Config) { c.Pace.First = 300 },
		"Heartbeat is 1s":         func(c *host.Config) { c.Log.Heartbeat = time.Second },
		"Lease is 1s":             func(c *host.Config) { c.Log.Lease = time.Second },
		"CommandBytes is 9437184": func(c *host.Config) { c.Log.CommandBytes = 9 << 20 },
		"a is named twice":        func(c *host.Config) { c.Log.Members = []host.LogMember{member("a"), member("a")} },
		"has 5000 bytes":          func(c *host.Config) { c.Log.Members = []host.LogMember{{ID: "a", Meta: string(make([]byte, 5000))}} },
	} {
		c := host.Config{Self: "a", Store: store.NewMemory(), Log: host.LogConfig{Machine: new(hostedNode)}}
		edit(&c)
		_, err := Protocol().New(c)
		require.ErrorIs(t, err, host.ErrConfig)
		require.ErrorContains(t, err, text)
	}
}
