//go:build unix

package parts

import (
	"context"
	"crypto/ed25519"
	"fmt"
	"io"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/request"
	"github.com/synodkit/synod/registry"
)

var echo = request.Kind[[]byte, []byte]{Name: "echo", Version: 1, QuestionBytes: 1 << 20, AnswerBytes: 1 << 20, Within: time.Minute}

func BenchmarkEndpoint(b *testing.B) {
	for _, load := range []struct{ bytes, callers, calls int }{{128, 1, 2000}, {128, 80, 8000}, {64 << 10, 1, 400}} {
		b.Run(fmt.Sprintf("bytes=%d/callers=%d", load.bytes, load.callers), func(b *testing.B) {
			scoped(b, func(ctx context.Context, s *registry.Scope) {
				question := make([]byte, load.bytes)
				server, _ := startEndpoint(ctx, s, nil)
				_, client := startEndpoint(ctx, s, server.Addrs())
				must(client.Call(ctx, server.Self(), question)) // connects
				streams := openEchoStreams(ctx, s, load.callers, load.bytes)

				alternate(b, load.calls, func() {
					share(load.calls, load.callers, func(_, _ int) { must(client.Call(ctx, server.Self(), question)) })
				}, func() {
					share(load.calls, load.callers, func(caller, _ int) {
						must(streams[caller].Write(question))
						must(io.ReadFull(streams[caller], make([]byte, load.bytes)))
					})
				})
			})
		})
	}
}

func newHost(s *registry.Scope) host.Host {
	_, key, err := ed25519.GenerateKey(nil)
	check(err)
	return must(registry.Acquire(s, "host", func(context.Context) (host.Host, error) {
		return libp2p.NewHost(libp2p.HostConfig{Key: key, Listen: "/ip4/127.0.0.1/tcp/0", StreamsPeerMax: 256})
	}, func(_ context.Context, h host.Host) error { return h.Close() })).Value()
}

func startEndpoint(ctx context.Context, s *registry.Scope, dial []string) (*libp2p.Network, *request.Endpoint[[]byte, []byte]) {
	net := must(libp2p.Bind(s, newHost(s), libp2p.Config{Protocols: []string{echo.Protocol().ID()}}))
	endpoint := must(request.NewEndpoint(ctx, s, net, echo, func(_ context.Context, _ p2p.PeerID, question []byte) ([]byte, error) {
		return question, nil
	}))
	s.Go("mesh", func(ctx context.Context) error {
		return mesh.Run(ctx, mesh.Config{Network: net, Dial: dial, Sessions: []mesh.Session{endpoint.Session()}})
	})
	return net, endpoint
}

// openEchoStreams returns streams to a host that sends back each message of that many bytes.
func openEchoStreams(ctx context.Context, s *registry.Scope, count, bytes int) (streams []network.Stream) {
	server, client := newHost(s), newHost(s)
	server.SetStreamHandler("/echo", func(stream network.Stream) {
		defer stream.Close()
		for {
			message := make([]byte, bytes)
			if _, err := io.ReadFull(stream, message); err != nil {
				return
			}
			if _, err := stream.Write(message); err != nil {
				return
			}
		}
	})
	check(client.Connect(ctx, peer.AddrInfo{ID: server.ID(), Addrs: server.Addrs()}))
	for range count {
		stream := must(client.NewStream(ctx, server.ID(), "/echo"))
		// A host limits the streams whose protocol is not yet agreed, so use each before opening the next.
		must(stream.Write(make([]byte, bytes)))
		must(io.ReadFull(stream, make([]byte, bytes)))
		streams = append(streams, stream)
	}
	return streams
}
