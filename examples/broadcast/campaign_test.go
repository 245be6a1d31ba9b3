package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/sim/simtest"
)

func TestCampaign(t *testing.T) { simtest.Check(t, faults(most).Run, simtest.Runs(long.N(50, 2000))) }

func TestCampaignFindsWrongQuorums(t *testing.T) {
	long.SkipUnlessWide(t)
	require.Contains(t, simtest.Finds(t, faults(most-1).Run, simtest.Replays(20)), errAgreement.Error())
	require.Contains(t, simtest.Finds(t, faults(most+1).Run, simtest.Replays(5)), "has not delivered")
}
