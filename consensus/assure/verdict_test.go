package assure

import (
	"context"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/internal/harness/verdict"
	"github.com/synodkit/synod/sim"
)

func TestTheLastLineIsTheVerdict(t *testing.T) {
	stopped, cancel := context.WithCancel(t.Context())
	cancel()
	check := func(ctx context.Context, o host.CheckOptions, extent verdict.Extent, finding error) (string, error) {
		s := Suite{Protocol: host.Family[int]{}, MoreNetworks: Simulations{}, Rules: func(ctx context.Context, _ io.Writer, _ host.CheckOptions) error {
			verdict.Note(ctx, extent, "a model")
			return finding
		}}
		for name := range s.Networks() {
			s.MoreNetworks[name] = func(uint64) *sim.Report { return &sim.Report{} }
		}
		var out strings.Builder
		err := s.Check(ctx, &out, o)
		return out.String(), err
	}
	one := host.CheckOptions{Seeds: 1}
	for _, c := range []struct {
		options host.CheckOptions
		extent  verdict.Extent
		finding error
		want    string
	}{
		{one, verdict.Exhausted, nil, "PASS: .*exhausted 1, walked 0"},
		{one, verdict.Walked, io.EOF, "FAIL: .*walked 1"},
		{one, verdict.CutOff, nil, "Cut off:\n  a model\nINCOMPLETE: .*cut off 1"},
		{host.CheckOptions{}, verdict.Exhausted, nil, "Not run:\n  the networks\nINCOMPLETE"},
		{host.CheckOptions{Seeds: 2, Shards: 2}, verdict.Exhausted, nil, "INCOMPLETE"},
		{host.CheckOptions{Seeds: 1, Network: "proofs"}, verdict.Exhausted, nil, "INCOMPLETE: .*exhausted 0, walked 0, simulated 1,"},
	} {
		out, err := check(t.Context(), c.options, c.extent, c.finding)
		require.Equal(t, c.finding, err)
		require.Regexp(t, "\n"+c.want+".*\n$", out)
	}
	out, err := check(stopped, one, verdict.Exhausted, nil)
	require.ErrorIs(t, err, context.Canceled)
	require.Regexp(t, "\nINCOMPLETE: stopped.*\n$", out)

	_, err = check(t.Context(), host.CheckOptions{Network: "prooofs"}, verdict.Exhausted, nil)
	require.ErrorIs(t, err, ErrSpec)
	require.ErrorContains(t, err, `"proofs"`)
}
