package replica

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/netns"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/p2p/governor"
	"github.com/synodkit/synod/p2p/mdns"
	"github.com/synodkit/synod/registry"
)

// audible leaves a test out where nothing is heard of multicast DNS on this machine within seconds; whether package mdns is to blame its own tests tell.
func audible(t *testing.T) {
	ctx, cancel := env.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	chance := env.Rand(ctx).Uint64()
	service := mdns.Service([32]byte{byte(chance), byte(chance >> 8), byte(chance >> 16), byte(chance >> 24)})
	err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		for range 2 {
			s.Go("probe", func(ctx context.Context) error {
				return mdns.Run(ctx, mdns.Config{
					Service: service, Addrs: func() []string { return []string{"/ip4/127.0.0.1/tcp/1/p2p/x"} },
					Found: func(context.Context, string) error { return errDone },
				})
			})
		}
		return nil
	})
	if !errors.Is(err, errDone) {
		t.Skip("no multicast DNS here:", err)
	}
}

// TestNearby: two nodes that know no address of each other find each other, and one chain.
func TestNearby(t *testing.T) {
	t.Parallel()
	if !netns.Enter(t) {
		return
	}
	audible(t)
	h := newHome(t, 2, 50*time.Millisecond)
	within(t, func(ctx context.Context, s *registry.Scope) {
		var all []*Replica
		for i := range 2 {
			cfg := configOf(h, i)
			cfg.Nearby, cfg.Targets = true, governor.Targets{Known: 10, Established: 2, Active: 2}
			r, _ := started(t, ctx, s, cfg)
			all = append(all, r)
		}
		for _, r := range all {
			got := await(t, ctx, r, func(s api.Status) bool { return s.Peers == 1 && s.Height > 3 })
			require.Zero(t, got.Violations)
		}
	})
}

// TestJoinNearby: a node that knows no address begins with the state of one that it hears.
func TestJoinNearby(t *testing.T) {
	t.Parallel()
	if !netns.Enter(t) {
		return
	}
	audible(t)
	h := newHome(t, 1, 20*time.Millisecond)
	within(t, func(ctx context.Context, s *registry.Scope) {
		cfg := configOf(h, 0)
		cfg.Nearby, cfg.Targets, cfg.Depth, cfg.SnapshotEvery = true, governor.Targets{Known: 10, Established: 2, Active: 2}, 3, 5
		old, _ := started(t, ctx, s, cfg)
		cfg.Join, cfg.Name, cfg.Keys = true, "fresh", home.Keys{Host: newHome(t, 1, time.Second).Nodes[0].Host}
		for joined := false; !joined; { // as in TestJoin, there may be no state that the leaders vouch for
			height := await(t, ctx, old, func(api.Status) bool { return true }).Height
			await(t, ctx, old, func(s api.Status) bool { return s.Height >= height+20 })
			within(t, func(ctx context.Context, s *registry.Scope) {
				fresh, _ := started(t, ctx, s, cfg)
				joined = fresh.node.Load(ctx).Oldest(ctx) > 0
			})
		}
	})
}

// TestWithoutMulticast: a node goes on where it cannot multicast, and says so once. It runs in a network of its own that has no place for members of a group.
func TestWithoutMulticast(t *testing.T) {
	const inside = "SYNOD_WITHOUT_MULTICAST"
	if os.Getenv(inside) == "" {
		alone := func(args ...string) *exec.Cmd {
			const limit = "ip link set lo up && echo 0 > /proc/sys/net/ipv4/igmp_max_memberships && exec \"$@\""
			return exec.Command("unshare", append([]string{"-rn", "sh", "-c", limit, "sh"}, args...)...)
		}
		if out, err := alone("true").CombinedOutput(); err != nil {
			t.Skipf("no network of its own: %v: %s", err, out)
		}
		cmd := alone(os.Args[0], "-test.v", "-test.run=^TestWithoutMulticast$")
		cmd.Env = append(os.Environ(), inside+"=1")
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", out)
		require.Contains(t, string(out), "--- PASS: TestWithoutMulticast")
		return
	}
	h := newHome(t, 2, 50*time.Millisecond)
	var log syncBuffer
	within(t, func(ctx context.Context, s *registry.Scope) {
		cfg := configOf(h, 0)
		cfg.Nearby, cfg.Targets, cfg.Log = true, governor.Targets{Known: 10, Established: 2, Active: 2}, slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelError})
		first, _ := started(t, ctx, s, cfg)
		second, _ := started(t, ctx, s, configOf(h, 1), first)
		for _, r := range []*Replica{first, second} {
			await(t, ctx, r, func(s api.Status) bool { return s.Peers == 1 && s.Height > 3 })
		}
	})
	require.Equal(t, 1, strings.Count(log.String(), "component=mdns"), log.String())
}
