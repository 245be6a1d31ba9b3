package attach_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/registry"
)

type named = node.Attachment[coin.State, coin.Transfer]

// simulateNamed runs a script on nodes that have started with the same attachments, and with serveEcho as a further one.
func simulateNamed(t *testing.T, attachments []named, script func(*cluster)) {
	simulate(t, always(nil), func(c *cluster) {
		c.Tune = func(_ int, cfg *config, _ *catalog.EngineConfig) {
			cfg.Attachments = append(only(serveEcho), attachments...)
		}
		startAll(c)
		script(c)
	})
}

func requireEcho(c *cluster) {
	withClient(c, func(client *endpoint) {
		c.Sleep(time.Second)
		answer, err := client.Call(c.Ctx, "n0", "hello")
		require.NoError(c, err)
		require.Equal(c, "hello", answer)
	})
}

// open counts the calls of a side that have begun, and lasts as long as its stream.
func open(calls *int) func(context.Context, p2p.Conn) error {
	return func(ctx context.Context, c p2p.Conn) error {
		defer env.AfterFunc(ctx, func() { c.Stream.Reset(p2p.CodeShutdown) })()
		*calls++
		if _, err := c.Stream.Write([]byte{0}); err != nil {
			return err
		}
		for {
			if _, err := c.Stream.Read(make([]byte, 1)); err != nil {
				return err
			}
		}
	}
}

func TestEachAttachmentFailsAndRecoversAlone(t *testing.T) {
	broken := map[string]bool{"first": true, "second": true}
	failing := func(name string) named {
		return named{Name: name, Start: func(context.Context, *registry.Scope, *coinNode, p2p.Network) ([]mesh.Session, error) {
			if broken[name] {
				return nil, errors.New("planted")
			}
			return nil, nil
		}}
	}
	var started, served int
	steady := named{Name: "steady", Start: returning(session(0, open(&started), open(&served)))}
	simulateNamed(t, []named{failing("first"), steady, failing("second")}, func(c *cluster) {
		c.Sleep(10 * time.Second)
		before := started
		require.Positive(c, served)
		c.Sleep(70 * time.Second) // the healthy attachments pass their probation
		require.Equal(c, before, started, "the failures of the others have reset no stream")
		const failure = "the tasks and sessions of the attachment %s have failed: Attach: planted"
		require.Equal(c, fmt.Sprintf(failure+"; "+failure, "first", "second"), warning(c, 0))
		requireEcho(c)

		broken["first"] = false
		c.Sleep(2 * time.Minute)
		require.Equal(c, fmt.Sprintf(failure, "second"), warning(c, 0))
	})
}

func TestAnAttachmentThatCannotRunBesideAnotherFails(t *testing.T) {
	starting := func(from, count int) (sessions []mesh.Session) {
		for i := range count {
			sessions = append(sessions, session(from+i, idle, idle))
		}
		return sessions
	}
	for cause, second := range map[string][]mesh.Session{
		"the protocol /synod/raw8/1 belongs to the attachment":            starting(8, 1),
		"sessions have a Start, limit is 16 for all attachments together": starting(9, 8),
	} {
		simulateNamed(t, []named{{Name: "a", Start: returning(starting(0, 9)...)}, {Name: "b", Start: returning(second...)}}, func(c *cluster) {
			require.Contains(c, warning(c, 0), cause)
			require.Equal(c, 1, strings.Count(warning(c, 0), "have failed"))
		})
	}
}

func TestAnAttachmentLeavesStreamsForTheSessionsOfOthers(t *testing.T) {
	resting := func(context.Context, p2p.Conn) error { return nil } // it holds no stream between two calls
	var network p2p.Network
	greedy := func(_ context.Context, _ *registry.Scope, _ *coinNode, n p2p.Network) ([]mesh.Session, error) {
		if n.Self() == "n0" {
			network = n
		}
		return []mesh.Session{session(0, nil, idle)}, nil
	}
	modest := returning(session(1, resting, resting), session(2, resting, resting))
	simulateNamed(t, []named{{Name: "greedy", Start: greedy}, {Name: "modest", Start: modest}}, func(c *cluster) {
		opened := 0
		for range 20 {
			if _, err := network.Open(c.Ctx, "n1", session(0, nil, nil).Protocol.ID()); err == nil {
				opened++
			}
		}
		require.Equal(c, 16-2-1, opened, "two are kept for modest, and one for the echo")
	})
}
