package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/internal/testport"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/sim/history"
	"github.com/synodkit/synod/stm"
)

const lookupQuery service.Query[string, lock] = lookup

// lockModel is one lock. A command without an owner reads it. Tokens must increase, a lease must have
// ended before it is replaced, and no grant of version 1 may follow one of version 2.
func lockModel() porcupine.Model {
	type state struct{ held, lastGrant lock }
	return porcupine.Model{
		Init: func() any { return state{} },
		Step: func(before, input, output any) (bool, any) {
			s, c := before.(state), input.(command)
			got, applied := output.(lock)
			switch {
			case !applied:
				return c.TTL != 0 && s.lastGrant.Since.IsZero(), s
			case c.Release && c.Owner == s.held.Owner:
				return got == lock{}, state{lastGrant: s.lastGrant}
			case c.Release || c.Owner == "" || got == s.held && got != lock{}:
				return got == s.held, s
			}
			free := s.held == lock{} || s.held.TTL != 0 && got.Since.Sub(s.held.Since) >= s.held.TTL
			return free && got.Owner == c.Owner && got.TTL == c.TTL && got.Token > s.lastGrant.Token && !got.Since.Before(s.lastGrant.Since), state{got, got}
		},
	}
}

// member is a process. It ends with the test, since its input closes.
type member struct {
	settings
	client *service.Client[command, lock] // pinned to it
	cmd    *exec.Cmd
	output bytes.Buffer
}

func (m *member) start(t *testing.T, build uint64) {
	m.Build, m.cmd = build, exec.Command(os.Args[0])
	encoded, err := json.Marshal(m.settings)
	require.NoError(t, err)
	m.cmd.Env, m.cmd.Stderr = append(os.Environ(), childVariable+"="+string(encoded)), &m.output
	_, err = m.cmd.StdinPipe()
	require.NoError(t, errors.Join(err, m.cmd.Start()))
}

// kill fails the test if the process has reported an error.
func (m *member) kill(t *testing.T) {
	_ = errors.Join(m.cmd.Process.Kill(), m.cmd.Wait()) // it ends by a signal, or has ended
	if m.output.Len() > 0 {
		t.Errorf("build %d: %s", m.Build, &m.output)
	}
}

type cluster struct {
	t       *testing.T
	members []*member
	seen    *history.History
	over    *stm.Var[bool]
}

func startCluster(ctx context.Context, t *testing.T, s *registry.Scope, protocol string, size int) *cluster {
	c, peers, port := &cluster{t: t, seen: history.New(), over: stm.NewVar(false)}, make([]string, size), testport.Reserve(t, size)
	for i := range peers {
		m := &member{settings: settings{Dir: t.TempDir(), Protocol: protocol, Peers: peers}}
		id, err := service.Init(m.Dir)
		require.NoError(t, err)
		peers[i], c.members = fmt.Sprintf("%s@%s", id, testport.Address(port+i)), append(c.members, m)
		m.client, err = service.Dial[command, lock](ctx, s, service.ClientConfig{Dir: t.TempDir(), Peers: peers[i : i+1], Pinned: true, Timeout: timeout})
		require.NoError(t, err)
	}
	for i, m := range c.members {
		m.start(t, 1)
		t.Cleanup(func() { m.kill(t) })
		s.Go("client", func(ctx context.Context) error { return c.use(ctx, i) })
	}
	return c
}

// use takes, reads and releases the lock through one member. It asks for leases from the start.
func (c *cluster) use(ctx context.Context, id int) error {
	client, owner := c.members[id].client, fmt.Sprint("owner", id)
	steps := []command{{Owner: owner}, {}, {Owner: owner, Release: true}, {Owner: owner, TTL: timeout / 4}, {}}
	for i := 0; !c.over.Load(ctx); i++ {
		x := steps[i%len(steps)]
		err := c.seen.Do(ctx, id, x, func(ctx context.Context) (any, error) {
			if x.Owner == "" {
				return lookupQuery.Ask(ctx, client, x.Name)
			}
			l, err := client.Propose(ctx, x)
			if errors.Is(err, service.ErrRejected) {
				return "rejected", nil
			}
			return l, err
		})
		if err := errors.Join(err, env.Sleep(ctx, rand.N(timeout/4))); err != nil {
			return err
		}
	}
	return nil
}

func (c *cluster) awaitOperations(ctx context.Context) {
	before := stm.Peek(ctx, c.seen.Len)
	require.NoError(c.t, stm.Await(ctx, func(tx *stm.Tx) bool { return c.seen.Len(tx) >= before+12 }))
}

// version returns the active version, once a member has caught up.
func (c *cluster) version(ctx context.Context, m *member) int {
	_, err := lookupQuery.Ask(ctx, m.client, "")
	require.NoError(c.t, err)
	status, err := m.client.FetchStatus(ctx)
	require.NoError(c.t, err)
	for _, other := range status.Members {
		require.NotContains(c.t, other.Error, "diverged")
	}
	return int(status.Version)
}

// deploy replaces a member's process, and then those of random members by the same build.
func (c *cluster) deploy(ctx context.Context, m *member, build uint64) {
	for range long.N(2, 3) {
		m.kill(c.t)
		c.awaitOperations(ctx)
		m.start(c.t, build)
		c.version(ctx, m)
		m = c.members[rand.IntN(len(c.members))]
		build = m.Build
	}
}

func (c *cluster) upgrade(ctx context.Context) {
	t, first, last := c.t, c.members[0], c.members[len(c.members)-1]
	c.awaitOperations(ctx)
	for _, m := range c.members[:len(c.members)-1] {
		c.deploy(ctx, m, 2)
	}
	c.deploy(ctx, first, 1)
	c.deploy(ctx, last, 2)
	require.Equal(t, 1, c.version(ctx, last), "one member was rolled back")
	for c.deploy(ctx, first, 2); c.version(ctx, first) != 2; {
		c.awaitOperations(ctx)
	}
	c.awaitOperations(ctx)

	first.kill(t)
	first.start(t, 1)
	require.Error(t, first.cmd.Wait())
	require.Contains(t, first.output.String(), "version 2 is active")
	first.output.Reset()
	c.deploy(ctx, first, 2)
	l, err := first.client.Propose(ctx, command{Name: "other", Owner: "a", TTL: time.Hour})
	require.NoError(t, err)
	require.Equal(t, time.Hour, l.TTL)
}

func TestRollingUpgradeIsLinearizable(t *testing.T) {
	long.SkipUnlessWide(t)
	for protocol, size := range map[string]int{"raft": 3, "zab": 3, "kraft": 3, "tendermint": 4} {
		t.Run(protocol, func(t *testing.T) {
			if !long.On() && protocol != "raft" {
				t.Skip("needs -long")
			}
			ctx, cancel := env.WithTimeout(t.Context(), time.Duration(long.N(2, 8))*time.Minute)
			defer cancel()
			var c *cluster
			require.NoError(t, registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
				c = startCluster(ctx, t, s, protocol, size)
				defer c.over.Store(ctx, true)
				c.upgrade(ctx)
				return nil
			}))
			operations := stm.Peek(ctx, c.seen.Len)
			t.Logf("%d operations", operations)
			require.NoError(t, c.seen.Check(ctx, lockModel()))
			require.NoError(t, c.seen.Do(ctx, 0, command{}, func(context.Context) (any, error) { return lock{Owner: "owner0", Token: 1}, nil }))
			require.ErrorIs(t, c.seen.Check(ctx, lockModel()), history.ErrNotLinearizable, "the check must notice a stale read")
		})
	}
}
