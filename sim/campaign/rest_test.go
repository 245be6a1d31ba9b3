package campaign_test

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/machine"
	"github.com/synodkit/synod/sim/campaign"
	"github.com/synodkit/synod/sim/simtest"
	"github.com/synodkit/synod/stm"
)

// announcer sends each version that a client gives it, and repeats it only if it is told to.
type announcer struct {
	peers   []p2p.PeerID
	repeats bool
	version int
	due     bool
}

func (a *announcer) Receive(_ p2p.PeerID, message []byte) error {
	version, err := strconv.Atoi(strings.TrimPrefix(string(message), "version "))
	a.version = max(a.version, version)
	return err
}

func (a *announcer) Tick() { a.due = a.due || a.repeats }

func (a *announcer) Output() (out machine.Output, _ error) {
	if a.due {
		for _, peer := range a.peers {
			out.Messages = append(out.Messages, machine.Message{To: peer, Body: fmt.Append(nil, "version ", a.version)})
		}
	}
	a.due = false
	return out, nil
}

func announcers(size int, repeats bool) campaign.System {
	nodes := make([]announcer, size)
	runners := make([]*machine.Runner, size)
	newest := 0
	allHave := func(version int) error {
		for i := range nodes {
			if nodes[i].version < version {
				return fmt.Errorf("node %d lacks version %d", i, version)
			}
		}
		return nil
	}
	return campaign.System{
		Run: func(ctx context.Context, n campaign.Node) (err error) {
			nodes[n.Index] = announcer{peers: n.Neighbours, repeats: repeats}
			config := machine.Config{Name: "announce", Network: n.Network, Peers: n.Address, Tick: time.Second / 2}
			if runners[n.Index], err = machine.New(config, &nodes[n.Index]); err != nil {
				return err
			}
			return runners[n.Index].Run(ctx)
		},
		Request: func(ctx context.Context, i, number int) {
			_ = runners[i].Do(ctx, func() error {
				newest = max(newest, number)
				nodes[i].version = newest
				nodes[i].due = true
				return nil
			})
		},
		Eventually: func(_ *stm.Tx, r campaign.Repair) error { return allHave(r.FirstRequest) },
		AtRest:     func(*stm.Tx, campaign.Repair) error { return allHave(newest) },
	}
}

func TestOnlyRestShowsThatNothingIsRepeated(t *testing.T) {
	long.SkipUnlessWide(t)
	for name, faults := range map[string]campaign.Faults{"lose a message": campaign.LostMessages, "(partition|cut)": campaign.Partitions} {
		c := campaign.Campaign{Timeout: time.Second, Sizes: []int{3}, Faults: faults}
		c.New = func(_ context.Context, size int) campaign.System { return announcers(size, true) }
		simtest.Check(t, c.Run, simtest.Runs(10))

		c.New = func(_ context.Context, size int) campaign.System {
			s := announcers(size, false)
			s.AtRest = nil
			return s
		}
		simtest.Check(t, c.Run, simtest.Runs(10))

		c.New = func(_ context.Context, size int) campaign.System { return announcers(size, false) }
		report := simtest.Finds(t, c.Run, simtest.Runs(30), simtest.Replays(30))
		require.Contains(t, report, "without requests")
		require.Regexp(t, `minimal faults and operations .*\n.* `+name, report)
		require.Regexp(t, `messages never received .*\n.* n\d -> n\d: .*version \d+`, report)
		require.NotContains(t, report, " reads ")
	}
}
