package golden

import (
	"encoding/hex"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/examples/stake"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/kvledgertest"
)

const version1Suffix = ".version1"

func TestReleasedChainsOfVersion1(t *testing.T) {
	requireSamples(t, version1Suffix, version1Samples(t))
}

func TestRecordChainsOfVersion1(t *testing.T) {
	if *recordTo == "" {
		t.Skip("needs -record")
	}
	save(t, "chains"+version1Suffix, encodeSamples(version1Samples(t)))
}

// version1Samples runs version 1 of cmd/synod's chain, in which one validator retires and returns, and another falls silent.
func version1Samples(t *testing.T) map[string]string {
	c := kvledgertest.New(t, stake.AppV1(), kvledger.Genesis{EpochSlots: 3})
	samples := map[string]string{"genesis": hex.EncodeToString(c.Genesis().Ledger)}
	keep := func(name string) {
		samples[fmt.Sprintf("block%03d/%s", c.Block().Header.BlockNo(), name)] = chain.HashOf(c.Block().Body).String()
	}
	send := func(name string, op stake.OpV1) {
		receipt, err := c.Send(kvledgertest.Key(2), op)
		require.NoError(t, err, name)
		require.Empty(t, receipt.Reason, name)
		keep(name)
	}
	leaving := &stake.Target{Validator: kvledgertest.Key(2).Public()}
	send("retire", stake.OpV1{Retire: leaving})
	for range 30 {
		c.Heartbeat(kvledgertest.Key(0), kvledgertest.Key(1), kvledgertest.Key(2))
		c.Advance(10 * time.Second)
		keep("heartbeats")
	}
	send("return", stake.OpV1{Unjail: leaving})
	c.Advance(time.Minute)
	keep("election")
	return samples
}
