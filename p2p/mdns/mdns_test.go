package mdns_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/netns"
	"github.com/synodkit/synod/p2p/mdns"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/stm"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

// TestFind: those that look for the same find each other on this machine, whoever came first, and nobody else.
func TestFind(t *testing.T) {
	if !netns.Enter(t) {
		return
	}
	ctx, cancel := env.WithTimeout(t.Context(), 2*time.Minute) // against a hang; nothing depends on it
	defer cancel()
	over := errors.New("over")
	ours, theirs := mdns.Service([32]byte{1}), mdns.Service([32]byte{2})
	err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		found := stm.NewVar(map[string][]string{})
		for name, service := range map[string]string{"a": ours, "b": ours, "c": ours, "x": theirs, "y": theirs} {
			s.Go(name, func(ctx context.Context) error {
				return mdns.Run(ctx, mdns.Config{
					Service: service, Addrs: func() []string { return []string{"/ip4/127.0.0.1/tcp/1/p2p/" + name} },
					Found: func(ctx context.Context, addr string) error {
						return stm.Do(ctx, func(tx *stm.Tx) error {
							next := map[string][]string{}
							for k, v := range found.Get(tx) {
								next[k] = slices.Clone(v)
							}
							if !slices.Contains(next[name], addr) {
								next[name] = append(next[name], addr)
							}
							found.Set(tx, next)
							return nil
						})
					},
				})
			})
		}
		got, err := stm.Query(ctx, func(tx *stm.Tx) map[string][]string {
			f := found.Get(tx)
			tx.Check(len(f["a"])+len(f["b"])+len(f["c"]) >= 6 && len(f["x"])+len(f["y"]) >= 2)
			return f
		})
		if err != nil {
			return err
		}
		for name, want := range map[string][]string{"a": {"b", "c"}, "b": {"a", "c"}, "c": {"a", "b"}, "x": {"y"}, "y": {"x"}} {
			for i := range want {
				want[i] = "/ip4/127.0.0.1/tcp/1/p2p/" + want[i]
			}
			require.ElementsMatch(t, want, got[name], name)
		}
		return over
	})
	require.Equal(t, over, err)
}

// TestRefuses: a service without a name that DNS can carry.
func TestRefuses(t *testing.T) {
	require.ErrorContains(t, mdns.Run(t.Context(), mdns.Config{Service: string(make([]byte, 300))}), "Config.Service")
}
