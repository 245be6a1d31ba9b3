//go:build wide

package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/sim/simtest"
)

func TestCampaignFindsWrongQuorums(t *testing.T) {
	require.Contains(t, simtest.Finds(t, faults(most-1).Run, simtest.Replays(20)), errAgreement.Error())
	require.Contains(t, simtest.Finds(t, faults(most+1).Run, simtest.Replays(5)), "has not delivered")
}
