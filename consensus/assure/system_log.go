package assure

import (
	"context"
	"encoding/binary"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/internal/logcampaign"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/campaign"
	"github.com/synodkit/synod/internal/supervise"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// logSystem runs a host.LogFamily under a campaign. Sessions keep messages in order, so a third of the
// runs use the transport of package logcampaign, which need not.
type logSystem struct {
	campaign.Unmeasured
	*stage
	sessions bool
	replicas []*host.Replica // the latest of each node
	removed  campaign.Set    // perhaps, and not wiped since
}

func (s Suite) logSystem(ctx context.Context, c *campaign.Cluster) campaign.System {
	l := &logSystem{stage: s.newStage(ctx, c), sessions: env.Rand(ctx).IntN(3) > 0, replicas: make([]*host.Replica, c.Nodes())}
	if c.Faults.Has(campaign.SparseTopology) && c.Faults.Has(campaign.Reconfigurations) {
		l.sessions = false // the plan counts on non-members to relay, which their sessions refuse
	}
	return l.connect(logcampaign.New(ctx, c, logcampaign.Adapter{New: l.start, Declined: replog.ErrDeclined, Connected: l.sessions}))
}

func (s *logSystem) start(in campaign.Incarnation, o logcampaign.Options, m *logcampaign.Machine) (logcampaign.Replica, error) {
	c := s.config(in)
	c.Pace.First = o.Election
	c.Log = host.LogConfig{
		Machine: m, Join: in.Joining, Heartbeat: o.Heartbeat, Lease: o.Lease,
		MessageBytes: o.MessageBytes, FlightBytes: o.FlightBytes, SnapshotEvery: o.SnapshotEvery, Trailing: o.Trailing,
	}
	if in.Joining {
		c.Members = members((1<<s.Nodes() - 1) &^ (1 << in.Node)) // any of them may be a member by now
	}
	if in.Edit != nil { // the stored members must prevail
		c.Members = members(campaign.Set(in.Edit.IntN(1<<s.Nodes())) | 1<<in.Node)
	}
	r, _, err := s.newReplica(in.Node, c)
	s.replicas[in.Node] = r
	return logReplica{s, in.Node, r}, err
}

type logReplica struct {
	system *logSystem
	node   int
	*host.Replica
}

func (r logReplica) Run(ctx context.Context) error {
	if r.system.sessions {
		return r.system.serve(ctx, r.node, r.Replica)
	}
	return registry.Run(ctx, func(ctx context.Context, scope *registry.Scope) error {
		scope.Go("snapshots", func(ctx context.Context) error { return r.FetchSnapshots(ctx, r.ask) })
		return r.Replica.Run(ctx)
	})
}

// ask stands in for the session that carries snapshots.
func (r logReplica) ask(ctx context.Context, source consensus.ID, request []byte) ([]byte, error) {
	s := r.system
	if err := env.Sleep(ctx, 3*s.Latency); err != nil {
		return nil, err
	}
	node, known := nodeOf(source)
	if !known || !s.Responsive(node) {
		return nil, replog.ErrUnreachable
	}
	answer, err := s.replicas[node].ServeSnapshot(ctx, ID(r.node), request)
	s.Sent(len(answer))
	supervise.Carried(ctx, node, r.node, len(answer))
	return answer, err
}

func (r logReplica) Leader(tx *stm.Tx) (int, bool) {
	leader, _ := r.Log().Leader(tx)
	return nodeOf(leader)
}

func (r logReplica) Propose(ctx context.Context, command []byte) (uint64, error) {
	result, err := r.Log().Propose(ctx, command)
	if err != nil {
		return 0, err
	}
	return binary.BigEndian.Uint64(result), nil
}

func (r logReplica) Read(ctx context.Context) error {
	_, err := r.Log().Read(ctx)
	return err
}

// Change removes the other members if they may be replaced, and otherwise keeps them as learners.
func (r logReplica) Change(ctx context.Context, voters campaign.Set) error {
	s := r.system
	if err := r.Read(ctx); err != nil {
		return err
	}
	now, err := stm.Query(ctx, r.Log().Members)
	if err != nil {
		return err
	}
	var change host.MemberChange
	added := voters
	for _, m := range now {
		node, _ := nodeOf(m.ID)
		switch added &^= 1 << node; {
		case voters.Has(node):
			change.Promote = append(change.Promote, m.ID) // unlike Add, this fails if it is removed meanwhile
		case s.Faults.Has(campaign.Replacements):
			change.Remove, s.removed = append(change.Remove, m.ID), s.removed|1<<node
		case !m.Learner:
			change.Demote = append(change.Demote, m.ID)
		}
	}
	for _, node := range (added & s.removed).List() {
		s.removed &^= 1 << node
		s.Wipe(node)
	}
	change.Add = each(added.List(), func(node int) host.LogMember { return host.LogMember{ID: ID(node)} })
	return r.Log().ChangeMembers(ctx, change)
}

func (r logReplica) Transfer(ctx context.Context, to int) error {
	return r.Log().TransferLeadership(ctx, ID(to))
}

func (r logReplica) Take(tx *stm.Tx, to int) [][]byte { return r.Replica.Take(tx, ID(to)) }

func (r logReplica) Deliver(tx *stm.Tx, from int, message []byte) error {
	return r.Replica.Deliver(tx, ID(from), message)
}
