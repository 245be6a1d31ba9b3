package assure

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/scenario"
	"github.com/synodkit/synod/store"
)

// Whatever goes wrong, no two correct nodes decide differently; left in peace, they go on.
func TestFaults(t *testing.T) {
	long.SkipUnlessWide(t)
	all := map[string]int{}
	for name, run := range Suite().Networks() {
		if name == "everything" {
			continue // TestCampaign
		}
		if name == "adversary" && !long.On() {
			continue // a seed is many runs; package adversary makes a few
		}
		t.Run(name, func(t *testing.T) {
			faults, err := scenario.Seeds(long.Seeds(2, 300), run)
			require.NoError(t, err)
			for fault, n := range faults {
				all[fault] += n
			}
		})
	}
	for fault, n := range all {
		require.Positive(t, n, fault)
	}
}

func TestCampaign(t *testing.T) {
	faults, err := scenario.Seeds(long.Seeds(long.Width(2, 20), 10_000), networks()["operational faults"])
	require.NoError(t, err)
	t.Log(faults)
}

// finds requires that some seed fails with one of the errors.
func finds(t *testing.T, network string, configure func(int, *host.Config), wanted ...error) {
	t.Helper()
	s := Suite()
	s.Configure = configure
	for seed := range uint64(500) {
		err := s.Networks()[network](seed).Err
		for _, want := range wanted {
			if errors.Is(err, want) {
				t.Log("seed", seed, want)
				return
			}
		}
	}
	t.Fatal("not found")
}

// The same faults find disagreement where there is to be some: with a twin that weighs 5 of 9.
func TestFaultsFindAHeavyTwin(t *testing.T) {
	long.SkipUnlessWide(t)
	finds(t, "two sides", func(_ int, c *host.Config) { c.Members[0].Weight = 5 }, assure.ErrDisagreement)
}

// liar is a disk whose cache is not flushed when it says so.
type liar struct{ store.Store }

func (l liar) Apply(ctx context.Context, b *store.Batch, d store.Durability) (*store.Ticket, error) {
	return l.Store.Apply(ctx, b, min(d, store.Written))
}

// A disk that lies about having synced makes a correct validator forget its votes.
func TestFaultsFindALyingDisk(t *testing.T) {
	lying := func(_ int, c *host.Config) { c.Store = liar{c.Store} }
	finds(t, "crashes and partitions", lying, host.ErrDataLost)
	finds(t, "crashes and partitions", lying, assure.ErrAccused, assure.ErrDisagreement)
}

// networks returns simulations of validators under faults, by name. "operational faults" draws its
// faults and its cluster size from the seed; each of the others has a fixed mix.
//
// A run fails if two correct validators decide differently, if a connected quorum makes no progress,
// if a correct validator is blamed or exits, or if traffic or memory exceeds its bound.
func networks() map[string]func(seed uint64) *sim.Report {
	all := Suite().Networks()
	all["operational faults"], all["disks and all"], all["three with one key"] = all["everything"], all["twins and all"], all["two sides"]
	delete(all, "everything")
	return all
}
