//go:build unix

package request_test

import (
	"context"
	"crypto/ed25519"
	"syscall"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/request"
	"github.com/synodkit/synod/registry"
)

// BenchmarkEndpoint calls a peer over TCP on loopback. Its CPU time is that of both ends. The file
// uses nothing else of this directory's tests, so that it can be copied into another release.
func BenchmarkEndpoint(b *testing.B) {
	for _, load := range []echoLoad{
		{name: "lone", callers: 1, bytes: 128},
		{name: "lone-64KiB", callers: 1, bytes: 64 << 10},
		{name: "80-quick", callers: 80, bytes: 128},
		{name: "80-slow", callers: 80, bytes: 128, replyTime: 20 * time.Millisecond},
	} {
		b.Run(load.name, func(b *testing.B) {
			require.NoError(b, registry.Run(b.Context(), func(ctx context.Context, s *registry.Scope) error {
				defer s.Stop()
				return load.measure(ctx, b, s)
			}))
		})
	}
}

type echoLoad struct {
	name           string
	callers, bytes int
	replyTime      time.Duration
}

type echoEndpoint = request.Endpoint[[]byte, []byte]

func (l echoLoad) measure(ctx context.Context, b *testing.B, s *registry.Scope) error {
	server, _ := l.start(ctx, b, s, nil)
	_, client := l.start(ctx, b, s, server.Addrs())
	if err := l.call(ctx, client, server.Self(), l.callers); err != nil { // connects
		return err
	}
	b.ReportAllocs()
	b.ResetTimer()
	before := processorTime(b)
	err := l.call(ctx, client, server.Self(), b.N)
	b.StopTimer()
	b.ReportMetric(float64(processorTime(b)-before)/float64(b.N), "cpu-ns/op")
	return err
}

func (l echoLoad) start(ctx context.Context, b *testing.B, s *registry.Scope, dial []string) (*libp2p.Network, *echoEndpoint) {
	kind := request.Kind[[]byte, []byte]{Name: "echo", Version: 1, QuestionBytes: 1 << 20, AnswerBytes: 1 << 20, Within: time.Minute}
	_, key, err := ed25519.GenerateKey(nil)
	require.NoError(b, err)
	h, err := registry.Acquire(s, "host", func(context.Context) (host.Host, error) {
		return libp2p.NewHost(libp2p.HostConfig{Key: key})
	}, func(_ context.Context, h host.Host) error { return h.Close() })
	require.NoError(b, err)
	network, err := libp2p.Bind(s, h.Value(), libp2p.Config{Protocols: []string{kind.Protocol().ID()}})
	require.NoError(b, err)
	e, err := request.NewEndpoint(ctx, s, network, kind, func(ctx context.Context, _ p2p.PeerID, q []byte) ([]byte, error) {
		if l.replyTime == 0 {
			return q, nil
		}
		return q, env.Sleep(ctx, l.replyTime)
	})
	require.NoError(b, err)
	s.Go("mesh", func(ctx context.Context) error {
		return mesh.Run(ctx, mesh.Config{Network: network, Dial: dial, Sessions: []mesh.Session{e.Session()}})
	})
	return network, e
}

// call shares some calls among the callers.
func (l echoLoad) call(ctx context.Context, e *echoEndpoint, peer p2p.PeerID, calls int) error {
	question := make([]byte, l.bytes)
	return registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
		for caller := range l.callers {
			s.Go("caller", func(ctx context.Context) error {
				for i := caller; i < calls; i += l.callers {
					if _, err := e.Call(ctx, peer, question); err != nil {
						return err
					}
				}
				return nil
			})
		}
		return nil
	})
}

func processorTime(b *testing.B) time.Duration {
	var used syscall.Rusage
	require.NoError(b, syscall.Getrusage(syscall.RUSAGE_SELF, &used))
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}
