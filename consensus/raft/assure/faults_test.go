package assure

import (
	"context"
	"encoding/binary"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/internal/harness/campaign"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/sim/history"
	"github.com/synodkit/synod/sim/scenario"
	"github.com/synodkit/synod/store"
)

func TestFaults(t *testing.T) {
	long.SkipUnlessWide(t)
	for name, run := range networks() {
		t.Run(name, func(t *testing.T) {
			seeds := long.Seeds(5, 300)
			if name == "everything" {
				seeds = long.Seeds(60, 10_000)
			}
			faults, err := scenario.Seeds(seeds, run)
			require.NoError(t, err)
			for fault, n := range faults {
				require.Positive(t, n, fault)
			}
		})
	}
}

// liar is a disk whose cache is not flushed when it says so.
type liar struct{ store.Store }

func (l liar) Apply(ctx context.Context, b *store.Batch, _ store.Durability) (*store.Ticket, error) {
	return l.Store.Apply(ctx, b, store.Queued)
}

// late is a state machine that answers a command at once, but applies it only with the next one.
type late struct {
	host.StateMachine
	at      raft.Index
	command []byte
}

func (l *late) Apply(ctx context.Context, at raft.Index, command []byte) (_ []byte, err error) {
	if l.command != nil {
		_, err = l.StateMachine.Apply(ctx, l.at, l.command)
	}
	l.at, l.command = at, command
	return binary.BigEndian.AppendUint64(nil, at), err
}

// The same faults find what is wrong on purpose.
func TestFaultsFindPlantedBugs(t *testing.T) {
	for name, x := range map[string]struct {
		faults campaign.Faults
		adjust func(*host.Config)
		want   error
	}{
		"a disk that lies":     {campaign.Crashes, func(c *host.Config) { c.Store = liar{c.Store} }, campaign.ErrDisagreement},
		"no disk":              {campaign.Crashes, func(c *host.Config) { c.Store = store.NewMemory() }, raft.ErrDataLost},
		"a late state machine": {0, func(c *host.Config) { c.Log.Machine = &late{StateMachine: c.Log.Machine} }, history.ErrNotLinearizable},
	} {
		t.Run(name, func(t *testing.T) {
			p := fixedCampaign(x.adjust).Fixed(3, x.faults)
			for seed := range uint64(200) {
				if errors.Is(p.Run(seed).Err, x.want) {
					t.Log("found by seed", seed)
					return
				}
			}
			t.Fatal("not found")
		})
	}
}
