package assure

//lint:file-ignore SA1019 the deprecated Replica must stay verified

import (
	"context"

	"github.com/synodkit/synod/consensus/canon"
	"github.com/synodkit/synod/consensus/internal/logcampaign"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/internal/harness/campaign"
	"github.com/synodkit/synod/stm"
)

// replicaCampaign runs raft.Replica, which differs from the host's replica: it keeps snapshots in its
// rules and lets the operator number the servers. adjust sees the configuration of every start.
func replicaCampaign(adjust func(*raft.Config)) campaign.Protocol {
	return logcampaign.Campaign(func(ctx context.Context, c *campaign.Cluster) campaign.System {
		wire := raft.Wire()
		start := func(in campaign.Incarnation, o logcampaign.Options, m *logcampaign.Machine) (logcampaign.Replica, error) {
			config := raft.Config{Self: rule.Peer(in.Node), Store: in.Store, Machine: machine{m}, SnapshotEvery: o.SnapshotEvery, Options: raft.Options{
				Election: o.Election, Heartbeat: o.Heartbeat, Lease: o.Lease, MessageBytes: o.MessageBytes, FlightBytes: o.FlightBytes, Trailing: o.Trailing,
			}}
			if in.Edit != nil {
				config.Servers = []raft.Servers{0, raft.SetOf(config.Self), raft.Servers(in.Edit.IntN(1 << c.Nodes()))}[in.Edit.IntN(3)]
			} else if !in.Joining {
				config.Servers = 1<<c.Members - 1
			}
			adjust(&config)
			r, err := raft.New(config)
			return replica{r, wire}, err
		}
		return logcampaign.New(ctx, c, logcampaign.Adapter{New: start, Declined: raft.ErrDeclined})
	})
}

type machine struct{ *logcampaign.Machine }

func (m machine) Apply(_ context.Context, at raft.Index, command []byte) (any, error) {
	m.Machine.Apply(at, command)
	return at, nil
}

type replica struct {
	*raft.Replica
	wire *canon.Codec
}

func (r replica) Leader(tx *stm.Tx) (int, bool) {
	p, known := r.Replica.Leader(tx)
	return int(p), known
}

func (r replica) Propose(ctx context.Context, command []byte) (uint64, error) {
	result, err := r.Replica.Propose(ctx, command)
	at, _ := result.(raft.Index)
	return at, err
}

func (r replica) Change(ctx context.Context, voters campaign.Set) error {
	return r.Replica.Change(ctx, raft.Servers(voters))
}

func (r replica) Transfer(ctx context.Context, to int) error {
	return r.Replica.Transfer(ctx, rule.Peer(to))
}

func (r replica) Take(tx *stm.Tx, to int) (raw [][]byte) {
	for _, m := range r.Owed(tx, rule.Peer(to)) {
		raw = append(raw, r.wire.Append(nil, m))
	}
	return raw
}

func (r replica) Deliver(tx *stm.Tx, from int, raw []byte) error {
	m, err := r.wire.Decode(raw)
	if err != nil {
		return err
	}
	return r.Receive(tx, rule.Peer(from), m)
}
