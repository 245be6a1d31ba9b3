//go:build wide

package lifeservice

import (
	"context"
	"io"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/sim/lifecycle"
	"github.com/synodkit/synod/store"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func run(t *testing.T, app lifecycle.Application, args string) (string, error) {
	var out strings.Builder
	err := lifecycle.Run(t.Context(), strings.Fields(args), &out, app)
	return out.String(), err
}

func TestCampaignPasses(t *testing.T) {
	out, err := run(t, application(), "--subject raft,jolteon --episodes 2 --shrink 0")
	require.NoError(t, err, out)
}

func TestRunsAreDeterministic(t *testing.T) {
	first, err := run(t, application(), "--subject kraft --seed 1 --episodes 2")
	require.NoError(t, err, first)
	again, _ := run(t, application(), "--subject kraft --seed 1 --episodes 2")
	require.Equal(t, first, again)
}

func plainMachine() machine[command] {
	return machine[command]{newMapTable(3, same, same), func(c command) command { return c }}
}

// forgetful restores nothing.
type forgetful struct{ machine[command] }

func (forgetful) RestoreSnapshot(_ context.Context, r io.Reader) error {
	_, err := io.Copy(io.Discard, r)
	return err
}

// counting returns the number of commands since its own start.
type counting struct {
	machine[command]
	applied *int
}

func (m counting) Apply(ctx context.Context, index uint64, c command) (result, error) {
	*m.applied++
	_, err := m.machine.Apply(ctx, index, c)
	return result{Count: *m.applied}, err
}

// failing does not reject a command, but fails at it.
type failing struct{ machine[command] }

func (m failing) Apply(ctx context.Context, index uint64, c command) (result, error) {
	if c.Delete {
		return result{}, service.ErrInvalid
	}
	return m.machine.Apply(ctx, index, c)
}

func TestOraclesFindFaultyMachines(t *testing.T) {
	type faulty = lifecycle.ServiceMachine[command, result]
	for oracle, open := range map[string]func() faulty{
		"equal state":          func() faulty { return forgetful{plainMachine()} },
		"equal history":        func() faulty { return counting{plainMachine(), new(int)} },
		"members keep running": func() faulty { return failing{plainMachine()} },
	} {
		app := lifecycle.Service[command, result]{Command: drawCommand, Releases: func(*rand.Rand) []lifecycle.ServiceRelease {
			return []lifecycle.ServiceRelease{lifecycle.NewServiceRelease(3, func(context.Context, store.Store) (faulty, error) { return open(), nil })}
		}}
		out, err := run(t, app, "--seeds 2 --first 2 --episodes 3 --shrink 0")
		require.Error(t, err, oracle)
		require.Contains(t, out, "Error: "+oracle+": ")
	}
}

func TestIncompleteServicesAreRefused(t *testing.T) {
	with := func(change func([]lifecycle.ServiceRelease) []lifecycle.ServiceRelease) lifecycle.Application {
		return lifecycle.Service[command, result]{Command: drawCommand, Releases: func(r *rand.Rand) []lifecycle.ServiceRelease { return change(releases(r)) }}
	}
	for cause, app := range map[string]lifecycle.Application{
		"needs Releases and Command": lifecycle.Service[command, result]{},
		"at least one release":       with(func([]lifecycle.ServiceRelease) []lifecycle.ServiceRelease { return nil }),
		"has no machine": with(func([]lifecycle.ServiceRelease) []lifecycle.ServiceRelease {
			return make([]lifecycle.ServiceRelease, 1)
		}),
		"version 1 after 3": with(func(all []lifecycle.ServiceRelease) []lifecycle.ServiceRelease { return append(all, all[0]) }),
	} {
		_, err := run(t, app, "--list")
		require.ErrorContains(t, err, cause)
	}
}
