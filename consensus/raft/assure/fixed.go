package assure

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/internal/logcampaign"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/internal/harness/campaign"
	"github.com/synodkit/synod/stm"
)

// fixedCampaign runs raft.FixedProtocol, which differs from raft.Protocol: it keeps snapshots in its
// rules, and its members cannot change. adjust sees the configuration of every start.
func fixedCampaign(adjust func(*host.Config)) campaign.Protocol {
	p := logcampaign.Campaign(func(ctx context.Context, c *campaign.Cluster) campaign.System {
		start := func(in campaign.Incarnation, o logcampaign.Options, m *logcampaign.Machine) (logcampaign.Replica, error) {
			config := host.Config{Self: assure.ID(in.Node), Store: in.Store, Log: host.LogConfig{
				Machine: m, Heartbeat: o.Heartbeat, Lease: o.Lease,
				MessageBytes: o.MessageBytes, FlightBytes: o.FlightBytes, SnapshotEvery: o.SnapshotEvery, Trailing: o.Trailing,
			}}
			config.Pace.First = o.Election
			listed := c.Members
			if in.Edit != nil { // the stored members must prevail over placeholders
				listed += in.Edit.IntN(c.Members + 1)
			}
			for node := range listed {
				config.Log.Members = append(config.Log.Members, host.LogMember{ID: assure.ID(node)})
			}
			adjust(&config)
			r, err := raft.FixedProtocol().New(config)
			return fixedReplica{r, config.Log.Members}, err
		}
		return logcampaign.New(ctx, c, logcampaign.Adapter{New: start, Declined: replog.ErrDeclined})
	})
	p.Faults &^= campaign.Reconfigurations | campaign.Replacements
	return p
}

// fixedReplica implements logcampaign.Replica.
type fixedReplica struct {
	*host.Replica
	members []host.LogMember // by node
}

func (r fixedReplica) Leader(tx *stm.Tx) (int, bool) {
	leader, known := r.Log().Leader(tx)
	return slices.Index(r.members, host.LogMember{ID: leader}), known
}

func (r fixedReplica) Propose(ctx context.Context, command []byte) (uint64, error) {
	result, err := r.Log().Propose(ctx, command)
	if err != nil {
		return 0, err
	}
	return binary.BigEndian.Uint64(result), nil
}

func (r fixedReplica) Read(ctx context.Context) error {
	_, err := r.Log().Read(ctx)
	return err
}

func (fixedReplica) Change(context.Context, campaign.Set) error { return errors.ErrUnsupported }

func (r fixedReplica) Transfer(ctx context.Context, to int) error {
	return r.Log().TransferLeadership(ctx, assure.ID(to))
}

func (r fixedReplica) Take(tx *stm.Tx, to int) [][]byte { return r.Replica.Take(tx, assure.ID(to)) }

func (r fixedReplica) Deliver(tx *stm.Tx, from int, message []byte) error {
	return r.Replica.Deliver(tx, assure.ID(from), message)
}
