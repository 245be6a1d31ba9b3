package transport

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/sim/simnet"
)

func TestAReplicaNeedsAnIDThatPeersCanCheck(t *testing.T) {
	longest := consensus.ID(strings.Repeat("a", idBytesMax))
	require.NoError(t, New(Config{Self: longest, Verify: verifyClaims}).SetPeerID(t.Context(), "peer"))
	require.ErrorContains(t, New(Config{Self: longest + "a", Verify: verifyClaims}).SetPeerID(t.Context(), "peer"), "limit is")
	require.NoError(t, New(Config{Self: "peer"}).SetPeerID(t.Context(), "peer"))
	require.ErrorContains(t, New(Config{Self: "other"}).SetPeerID(t.Context(), "peer"), "must be its peer ID")
}

func TestAPeerWithThisReplicasKeyIsReported(t *testing.T) {
	twin := func(c *Config) {
		c.Self = idOf(0)
		c.Sign = func(_ context.Context, content []byte) ([]byte, error) { return signature(idOf(0), content), nil }
	}
	simulate(t, plan{nodes: 2, tune: twin}, func(w *world) {
		reports := fmt.Sprint(w.nodes[0].reports, w.nodes[1].reports)
		w.check(strings.Contains(reports, "runs with this replica's key"), "reports: %s", reports)
	})
}

// Without a Router, nothing has looked at the hello before.
func TestASessionServesOnlyItsOwnGroupAndKinds(t *testing.T) {
	for _, c := range []struct {
		asker, server func(*Config)
		refused       bool
	}{{nil, nil, false}, {func(c *Config) { c.Group[0] = 1 }, nil, true}, {nil, logOnly, true}} {
		simulate(t, plan{}, func(w *world) {
			asker, server := newFake(0, membersOf(0, 1), c.asker), newFake(1, membersOf(0, 1), c.server)
			for i, f := range []*fake{asker, server} {
				var err error
				f.network, err = w.net.Join(w.ctx, peerOf(i), simnet.NodeConfig{})
				must(errors.Join(err, f.SetPeerID(w.ctx, peerOf(i))))
			}
			var served error
			w.scope.Go("serve", func(ctx context.Context) error {
				in, err := server.network.Accept(ctx)
				if err == nil {
					served = respond(ctx, fetchKind, p2p.Conn{Peer: in.Peer, Stream: in.Stream}, server.serve)
				}
				return err
			})
			_, err := asker.network.Connect(w.ctx, string(peerOf(1)))
			must(err)
			stream, err := asker.network.Open(w.ctx, peerOf(1), fetchKind.protocol().ID())
			must(err)
			l := newLink(w.ctx, fetchKind, table.Initiator, p2p.Conn{Peer: peerOf(1), Stream: stream})
			must(asker.greet(w.ctx, l))
			_, err = l.Recv()
			must(err)
			l.abort()
			w.sleep(time.Second)
			w.check(errors.Is(served, ErrGroup) == c.refused, "the session ended with %v", served)
		})
	}
}

func TestAViolationBansItsPeerOnce(t *testing.T) {
	simulate(t, plan{nodes: 1}, func(w *world) {
		f := w.nodes[0]
		for range 2 {
			f.router.Blame(w.ctx, f.Transport, &p2p.Violation{Peer: "faulty", Kind: p2p.Invalid, Err: ErrInvalid})
		}
		bans := f.router.bans.Load(w.ctx)
		w.check(len(bans) == 1, "bans: %v", bans)
	})
}
