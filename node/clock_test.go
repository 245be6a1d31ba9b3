package node

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chain/sign"
)

func TestMedianOffset(t *testing.T) {
	now := time.Unix(1e9, 0)
	for name, x := range map[string]struct {
		weights []uint64        // the first is this node
		others  []time.Duration // in seconds
		want    time.Duration
	}{
		"we are slow":         {[]uint64{1, 1, 1, 1}, []time.Duration{9, 10, 11}, 9},
		"one is down":         {[]uint64{1, 1, 1, 1}, []time.Duration{-10, -10}, -10},
		"one lies":            {[]uint64{1, 1, 1, 1}, []time.Duration{0, 9999}, 0},
		"only liars in reach": {[]uint64{1, 1, 1, 1, 1, 1, 1}, []time.Duration{99, 99}, 0},
		"weight counts":       {[]uint64{5, 1, 1, 1}, []time.Duration{9, 9, 9}, 0},
		"a tie":               {[]uint64{1, 1}, []time.Duration{9}, 0},
	} {
		var epoch ledger.Epoch
		readings := map[sign.PublicKey]clockReading{}
		for i, w := range x.weights {
			epoch.Validators = append(epoch.Validators, ledger.Validator{Key: sign.PublicKey{byte(i)}, Weight: w})
		}
		for i, d := range x.others {
			readings[sign.PublicKey{byte(i + 1)}] = clockReading{now.Add(d * time.Second), now}
		}
		require.Equal(t, x.want*time.Second, medianOffset(epoch, 0, sign.PublicKey{}, readings, now.Add(time.Minute)), name)
	}
}

// Three of seven are a majority of five known clocks, but a 2f+1 protocol lets all three be faulty.
func TestMedianOffsetNeedsTheWitnessWeight(t *testing.T) {
	now, readings := time.Unix(1e9, 0), map[sign.PublicKey]clockReading{}
	var epoch ledger.Epoch
	for i := range byte(7) {
		epoch.Validators = append(epoch.Validators, ledger.Validator{Key: sign.PublicKey{i}, Weight: 1})
	}
	for i, d := range []time.Duration{0, time.Hour, time.Hour, time.Hour} {
		readings[sign.PublicKey{byte(i + 1)}] = clockReading{now.Add(d), now}
	}
	for witness, want := range map[uint64]time.Duration{2: time.Hour, 3: time.Hour, 4: 0} {
		require.Equal(t, want, medianOffset(epoch, witness, sign.PublicKey{}, readings, now), witness)
	}
}
