package transports_test

import (
	"context"
	"errors"
	"net"
	"strconv"
	"strings"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// proxy forwards TCP connections on loopback, and can hold their bytes back.
type proxy struct{ paused stm.Var[bool] }

func (p *proxy) pause(ctx context.Context, paused bool) error {
	p.paused.Store(ctx, paused)
	return nil
}

// listen returns a multiaddress that leads to target, which has the form /ip4/IP/tcp/PORT/p2p/ID.
func (p *proxy) listen(s *registry.Scope, target string) (string, error) {
	listener, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	parts := strings.Split(target, "/")
	to := net.JoinHostPort(parts[2], parts[4])
	s.Go("proxy", func(ctx context.Context) error {
		env.AfterFunc(ctx, func() { _ = listener.Close() })
		for {
			in, err := listener.Accept()
			if err != nil {
				return ctx.Err()
			}
			out, err := net.Dial("tcp4", to)
			if err != nil {
				return errors.Join(err, in.Close())
			}
			env.AfterFunc(ctx, func() { _ = errors.Join(in.Close(), out.Close()) })
			s.Go("there", func(ctx context.Context) error { return p.forward(ctx, in, out) })
			s.Go("back", func(ctx context.Context) error { return p.forward(ctx, out, in) })
		}
	})
	parts[4] = strconv.Itoa(listener.Addr().(*net.TCPAddr).Port)
	return strings.Join(parts, "/"), nil
}

// forward copies one direction, and ends the connection when that ends.
func (p *proxy) forward(ctx context.Context, from, to net.Conn) error {
	defer to.Close()
	buffer := make([]byte, 64<<10)
	for {
		n, readErr := from.Read(buffer)
		err := stm.Await(ctx, func(tx *stm.Tx) bool { return !p.paused.Get(tx) })
		if err != nil {
			return err
		}
		_, writeErr := to.Write(buffer[:n])
		if readErr != nil || writeErr != nil {
			return nil
		}
	}
}
