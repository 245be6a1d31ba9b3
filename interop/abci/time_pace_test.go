package abci

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/stm"
)

func TestOneValidatorCannotRaiseThePace(t *testing.T) {
	onBothShapes(t, func(t *testing.T, p host.Protocol) {
		c := newCluster(t, p, 2)
		hasty := c.start(0, &journal{})
		warned := stm.NewVar(false)
		c.base.Interval = time.Hour
		c.base.EnforceInterval = true
		c.base.Report = func(err error) {
			if strings.Contains(err.Error(), "the same interval") {
				set(t.Context(), warned, true)
			}
		}
		n := c.start(1, &journal{})
		require.NoError(t, stm.Do(t.Context(), func(tx *stm.Tx) error {
			tx.Check(warned.Get(tx) || n.Status(tx).Height > 1)
			return nil
		}))
		require.EqualValues(t, 1, n.height())

		n.stop()
		c.base.Interval = 200 * time.Millisecond
		c.startOn(1, serveApp(t, &journal{}), n.config.Store)
		hasty.reach(3) // different intervals halt nothing
	})
}

func TestRestartKeepsThePace(t *testing.T) {
	c := newCluster(t, tendermint.Protocol(), 1)
	c.base.Interval = time.Hour
	c.base.EnforceInterval = true
	n := c.start(0, &journal{})
	n.reach(1)
	due, err := stm.Query(t.Context(), n.newAdapter(t.Context()).blockDue)
	require.NoError(t, err)
	require.False(t, due)
}
