package assure

import (
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/supervise"
	"github.com/synodkit/synod/sim"
)

// impatient ends a run at its first message.
type impatient struct{ bytes int }

func (i *impatient) Visit()                  {}
func (i *impatient) Carried(_, _, bytes int) { i.bytes += bytes }

func (i *impatient) Stop() error {
	if i.bytes > 0 {
		return io.EOF
	}
	return nil
}

func TestOwnSimulationsShowTheirLinksAndStop(t *testing.T) {
	s := Suite()
	for _, runs := range []map[string]func(uint64) *sim.Report{s.MoreNetworks, s.MoreLatencies} {
		for name, run := range runs {
			// An odd seed of "everything" has at least two servers.
			supervise.During(new(impatient), func() { require.ErrorIs(t, run(1).Err, io.EOF, name) })
		}
	}
}
