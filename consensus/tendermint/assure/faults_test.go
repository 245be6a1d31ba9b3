package assure

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/internal/campaign"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/sim/scenario"
	"github.com/synodkit/synod/store"
)

// Whatever goes wrong, no two correct nodes decide differently; left in peace, they go on.
func TestFaults(t *testing.T) {
	for name, run := range Networks() {
		if name == "operational faults" {
			continue // TestCampaign
		}
		t.Run(name, func(t *testing.T) {
			faults, err := scenario.Seeds(long.Seeds(4, 300), run)
			require.NoError(t, err)
			for fault, n := range faults {
				require.Positive(t, n, fault)
			}
		})
	}
}

func TestCampaign(t *testing.T) {
	faults, err := scenario.Seeds(long.Seeds(40, 10_000), Networks()["operational faults"])
	require.NoError(t, err)
	t.Log(faults)
}

// finds requires that some seed fails with one of the errors.
func finds(t *testing.T, p campaign.Protocol, wanted ...error) {
	t.Helper()
	for seed := range uint64(500) {
		err := p.Run(seed).Err
		for _, want := range wanted {
			if errors.Is(err, want) {
				t.Log("seed", seed, want)
				return
			}
		}
	}
	t.Fatal("not found")
}

// The same faults find disagreement where there is to be some: with a twin that weighs 4 of 7.
func TestFaultsFindAHeavyTwin(t *testing.T) {
	p := fixed(4, campaign.Twins|campaign.Partitions)
	p.New = systemWith(func(c *tendermint.Config) { c.Validators[0].Weight = 4 })
	finds(t, p, campaign.ErrDisagreement)
}

// liar is a disk whose cache is not flushed when it says so.
type liar struct{ store.Store }

func (l liar) Apply(ctx context.Context, b *store.Batch, d store.Durability) (*store.Ticket, error) {
	return l.Store.Apply(ctx, b, min(d, store.Written))
}

// A disk that lies about having synced makes a correct validator forget its votes.
func TestFaultsFindALyingDisk(t *testing.T) {
	p := fixed(4, campaign.Crashes|campaign.Partitions)
	p.New = systemWith(func(c *tendermint.Config) { c.Store = liar{c.Store} })
	finds(t, p, tendermint.ErrDataLost)
	finds(t, p, errAccused, campaign.ErrDisagreement)
}
