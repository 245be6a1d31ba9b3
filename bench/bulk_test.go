package bench

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"iter"
	"net"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/blockfetch"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/registry"
)

const (
	headerID  = "/bench/header/1"
	headBytes = 600
	bodyBytes = 60 << 10 // one chunk
	headEvery = 2 * time.Millisecond
)

// header is bytes that say when they were due.
func header(due time.Time) []byte {
	return binary.BigEndian.AppendUint64(make([]byte, headBytes-8), uint64(due.UnixNano()))
}

// late is how long ago a header was due.
func late(header []byte) time.Duration {
	return time.Since(time.Unix(0, int64(binary.BigEndian.Uint64(header[headBytes-8:]))))
}

// bulk serves ranges of one block, again and again, and between the bodies the headers that are due.
type bulk struct {
	chain.Block
	signatures int // in a body
	due        chan time.Time
}

func (b bulk) Range(context.Context, chain.Point, chain.Point) iter.Seq2[chain.Block, error] {
	return func(yield func(chain.Block, error) bool) {
		for range 64 { // nearly what a blockfetch.Client asks for at once
			for len(b.due) > 0 {
				if !yield(chain.Block{Body: header(<-b.due)}, nil) {
					return
				}
			}
			if !yield(b.Block, nil) {
				return
			}
		}
	}
}

// fetch asks for range after range, and takes the next body when it has checked the one before.
func (b bulk) fetch(ctx context.Context, c p2p.Conn, took func(time.Duration)) error {
	s := p2p.NewSession(ctx, blockfetch.Protocol(), table.Initiator, c)
	for {
		if err := s.Send(new(blockfetch.MsgRequestRange)); err != nil {
			return err
		}
		for more := true; more; {
			m, err := s.Recv()
			if err != nil {
				return err
			}
			switch m := m.(type) {
			case *blockfetch.MsgBatchDone:
				more = false
			case *blockfetch.MsgChunk:
				if len(m.Part) == headBytes {
					took(late(m.Part))
				} else if err := b.check(m.Part); err != nil {
					return err
				}
			}
		}
	}
}

func (b bulk) check(body []byte) error {
	_, err := chain.NewBlock(b.Header, body)
	var batch sign.Batch
	for range b.signatures {
		batch.Add(domain, leader.Public(), b.Header.Fields().Content(), sign.Signature(b.Header.Proof()))
	}
	return errors.Join(err, batch.Verify())
}

// A header's way beside a bulk fetch.
const (
	between   = iota // the bodies, on one stream
	ownStream        // on the same connection, as our protocols do
	ownSocket        // bare TCP, where nothing is ever before it: what is left is the machine's
)

// BenchmarkHeaderBesideBulk sends a header every 2 ms while blocks of 60 KB are fetched as fast as they come, each way in turn. The figures are the 99th percentiles, and
// what a stream of its own takes of the time between the bodies. The line is loopback, where a body has 1 signature to check, or 8, or 400, as many as transfers of
// examples/coin have room in it; and one of 10 MB/s.
func BenchmarkHeaderBesideBulk(b *testing.B) {
	heap := make([]byte, 64<<20) // as a node may hold: beside less the collector would be at work all the time
	defer runtime.KeepAlive(heap)
	for _, c := range []struct{ signatures, rate int }{{1, 0}, {8, 0}, {400, 0}, {1, 10 << 20}} {
		b.Run(fmt.Sprintf("signatures=%d/rate=%d", c.signatures, c.rate), func(b *testing.B) {
			var p99, p50 [3]time.Duration
			for way := range p99 {
				all, err := beside(b.N, way, c.signatures, c.rate)
				if err != nil {
					b.Fatal(err)
				}
				slices.Sort(all)
				p99[way], p50[way] = all[len(all)*99/100], all[len(all)/2]
			}
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(float64(p99[between].Microseconds()), "one-stream-p99-µs")
			b.ReportMetric(float64(p99[ownStream].Microseconds()), "own-stream-p99-µs")
			b.ReportMetric(float64(p99[ownSocket].Microseconds()), "own-socket-p99-µs")
			b.ReportMetric(float64(p99[ownStream])/float64(p99[between]), "ratio")
			b.ReportMetric(float64(p50[ownStream])/float64(p50[between]), "median-ratio")
		})
	}
}

// beside is how long each of n headers was under way.
func beside(n, way, signatures, rate int) (all []time.Duration, err error) {
	done := errors.New("done")
	took := make(chan time.Duration, n)
	err = registry.Run(context.Background(), func(ctx context.Context, s *registry.Scope) error {
		c, err := start(s, 2, headerID, blockfetch.Protocol().ID())
		if err != nil {
			return err
		}
		addr := c.addrs[1]
		if rate > 0 {
			if addr, err = line(ctx, s, addr, rate); err != nil {
				return err
			}
		}
		if _, err := c.nets[0].Connect(ctx, addr); err != nil {
			return err
		}
		open := func(id string) (near, far p2p.Stream, err error) {
			if near, err = c.nets[0].Open(ctx, c.nets[1].Self(), id); err != nil {
				return nil, nil, err
			}
			in, err := c.nets[1].Accept(ctx)
			return near, in.Stream, err
		}
		asks, serves, err := open(blockfetch.Protocol().ID())
		if err != nil {
			return err
		}
		var hears io.Reader
		var says io.Writer
		if way == ownSocket {
			near, far, err := sockets(ctx)
			if err != nil {
				return err
			}
			defer near.Close()
			defer far.Close()
			hears, says = near, far
		} else {
			near, far, err := open(headerID)
			if err != nil {
				return err
			}
			defer near.Reset(0)
			hears, says = near, far
		}
		blocks := bulk{forge(1, bodyBytes), signatures, make(chan time.Time, n)}
		s.Go("serve", func(ctx context.Context) error { return blockfetch.Serve(ctx, p2p.Conn{Stream: serves}, blocks) })
		s.Go("fetch", func(ctx context.Context) error {
			return blocks.fetch(ctx, p2p.Conn{Stream: asks}, func(d time.Duration) { took <- d })
		})
		s.Go("hear", func(context.Context) error {
			for buf := make([]byte, headBytes); ; took <- late(buf) {
				if _, err := io.ReadFull(hears, buf); err != nil {
					return err
				}
			}
		})
		for range n {
			if err := env.Sleep(ctx, headEvery); err != nil {
				return err
			}
			if now := time.Now(); way == between {
				blocks.due <- now
			} else if _, err := says.Write(header(now)); err != nil {
				return err
			}
		}
		for range n {
			all = append(all, <-took)
		}
		return done
	})
	if errors.Is(err, done) {
		err = nil
	}
	return all, err
}

// sockets connects two.
func sockets(ctx context.Context) (near, far net.Conn, err error) {
	l, err := (&net.ListenConfig{}).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return nil, nil, err
	}
	defer l.Close()
	if near, err = (&net.Dialer{}).DialContext(ctx, "tcp", l.Addr().String()); err != nil {
		return nil, nil, err
	}
	if far, err = l.Accept(); err != nil {
		_ = near.Close()
	}
	return near, far, err
}
