package golden

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

func TestReleasedRuns(t *testing.T) {
	all := protocols()
	forEachFile(t, recordingSuffix, func(t *testing.T, name string, content []byte) {
		name, _, _ = strings.Cut(name, rulesInfix)
		require.Contains(t, all, name)
		p, r := all[name], decodeRecording(t, content)
		if !wide && hasRun(t, name, r.Rules+1) {
			t.Skip("the quick form replays only the newest recorded rules")
		}
		if _, traits := p.Describe(); !traits.Log {
			t.Run("facts", func(t *testing.T) { require.GreaterOrEqual(t, r.observe(t, p), r.Observed) })
			t.Run("certificates", func(t *testing.T) { require.Equal(t, r.Height, r.learn(t, p)) })
		}
		t.Run("stores", func(t *testing.T) { r.resume(t, p) })
	})
}

func hasRun(t *testing.T, protocol string, rules uint32) bool {
	paths, err := filepath.Glob(filepath.Join(*readFrom, fmt.Sprint(protocol, rulesInfix, rules, recordingSuffix)))
	require.NoError(t, err)
	return len(paths) > 0
}

func sleepUntil(ctx context.Context, at time.Time) error { return env.Sleep(ctx, at.Sub(env.Now(ctx))) }

// follow gives input to a new replica that is no member, and returns the height that it reaches.
func (r *recording) follow(t *testing.T, p host.Protocol, input func(context.Context, *host.Replica) error) (height uint64) {
	c := r.configFor(size, store.NewMemory())
	setRules(&c, r.Rules, 0, newestRules(p)) // no peer tells it the version
	c.Blame = func(_ context.Context, _ string, violation error) { t.Errorf("the sender is blamed: %v", violation) }
	simulate(t, func(ctx context.Context) error {
		replica, err := p.New(c)
		if err != nil {
			return err
		}
		return beside(ctx, replica.Run, func(ctx context.Context) (err error) {
			if err = errors.Join(input(ctx, replica), env.Sleep(ctx, time.Second)); err == nil {
				height, err = stm.Query(ctx, replica.Height)
			}
			return err
		})
	})
	return height
}

// observe delivers each fact at its recorded time, and the bodies that the replica then asks for.
func (r *recording) observe(t *testing.T, p host.Protocol) uint64 {
	return r.follow(t, p, func(ctx context.Context, replica *host.Replica) error {
		for _, f := range r.Facts {
			err := errors.Join(sleepUntil(ctx, f.At), env.Sleep(ctx, time.Microsecond), stm.Do(ctx, func(tx *stm.Tx) error {
				err := replica.Receive(tx, "peer", f.Raw)
				for _, hash := range replica.Missing(tx) {
					if body := r.Bodies[hash]; body != nil {
						err = errors.Join(err, replica.ReceiveBody(tx, "peer", body))
					}
				}
				return err
			}))
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// learn delivers only the decisions, whose certificates the replica verifies.
func (r *recording) learn(t *testing.T, p host.Protocol) uint64 {
	return r.follow(t, p, func(ctx context.Context, replica *host.Replica) error {
		err := sleepUntil(ctx, r.End)
		for i := 0; i < len(r.Decisions) && err == nil; i++ {
			err = replica.Learn(ctx, "peer", uint64(i+1), r.Decisions[i])
		}
		return err
	})
}

// resume starts the members on their recorded stores. They must continue from the recorded state.
func (r *recording) resume(t *testing.T, p host.Protocol) {
	simulate(t, func(ctx context.Context) error {
		if err := sleepUntil(ctx, r.End); err != nil {
			return err
		}
		return r.runCluster(ctx, p, func(ctx context.Context, n *assure.Network) error {
			// A log learns only from its next leader which entries are committed. The others have
			// their state back before any message can arrive.
			if _, traits := p.Describe(); !traits.Log {
				if err := n.Reach(ctx, r.Height); err != nil || env.Now(ctx).Sub(r.End) >= latency {
					return errors.Join(errors.New("a member did not read its decisions from its store"), err)
				}
			}
			return r.advance(ctx, p, n, 2)
		})
	})
}

// A rolling upgrade switches a network to Traits.ReadyFor, so the newest release must have that version.
// Once a release has a version, no network should stay without it.
func TestReplicasAreReadyForTheReleasedRules(t *testing.T) {
	for name, p := range protocols() {
		if _, traits := p.Describe(); traits.Version > 0 {
			require.True(t, hasRun(t, name, traits.ReadyFor), "no release has version %d of %s", traits.ReadyFor, name)
			require.False(t, hasRun(t, name, traits.ReadyFor+1), "raise Traits.ReadyFor of %s", name)
		}
	}
}
