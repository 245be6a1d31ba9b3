package simnet_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/sim/simnet"
)

// connectedPair returns two connected nodes.
func connectedPair(ctx context.Context, cfgA, cfgB simnet.NodeConfig) (a, b *simnet.Node, err error) {
	net := simnet.New(simnet.Config{})
	a, errA := net.Join(ctx, "a", cfgA)
	b, errB := net.Join(ctx, "b", cfgB)
	if err := errors.Join(errA, errB); err != nil {
		return nil, nil, err
	}
	_, err = a.Connect(ctx, "b")
	return a, b, err
}

func TestOnlyListedProtocolsAreSpoken(t *testing.T) {
	inBoth(t, func(ctx context.Context) error {
		a, b, err := connectedPair(ctx, simnet.NodeConfig{}, simnet.NodeConfig{Protocols: []string{"/x/1"}})
		if err != nil {
			return err
		}
		newer, errNewer := a.Open(ctx, "b", "/x/2")
		_, errOlder := a.Open(ctx, "b", "/x/1")
		in, errIn := b.Accept(ctx)
		if err := errors.Join(errNewer, errOlder, errIn); err != nil || in.Protocol != "/x/1" {
			return fmt.Errorf("accepted %q: %v", in.Protocol, err)
		}
		_, errRead := newer.Read(make([]byte, 1))
		_, errWrite := newer.Write([]byte{1})
		if !errors.Is(errRead, p2p.ErrProtocol) || !errors.Is(errWrite, p2p.ErrProtocol) {
			return fmt.Errorf("read: %v, write: %v", errRead, errWrite)
		}
		return nil
	})
}

func TestStreamCountsUntilItsOpenerResetsIt(t *testing.T) {
	inBoth(t, func(ctx context.Context) error {
		a, b, err := connectedPair(ctx, simnet.NodeConfig{StreamsPeerMax: 1}, simnet.NodeConfig{})
		if err != nil {
			return err
		}
		first, errOpen := a.Open(ctx, "b", "/x/1")
		in, errAccept := b.Accept(ctx)
		_, errOtherDirection := b.Open(ctx, "a", "/x/1")
		if err := errors.Join(errOpen, errAccept, errOtherDirection); err != nil {
			return err
		}
		in.Stream.Reset(p2p.CodeShutdown)
		if _, err := a.Open(ctx, "b", "/x/1"); err == nil {
			return errors.New("a second stream has opened")
		}
		first.Reset(p2p.CodeShutdown)
		_, err = a.Open(ctx, "b", "/x/1")
		return err
	})
}

func TestStreamCountsUntilItsAcceptorResetsIt(t *testing.T) {
	inBoth(t, func(ctx context.Context) error {
		a, b, err := connectedPair(ctx, simnet.NodeConfig{}, simnet.NodeConfig{StreamsPeerMax: 1})
		if err != nil {
			return err
		}
		first, errOpen := a.Open(ctx, "b", "/first")
		in, errAccept := b.Accept(ctx)
		if err := errors.Join(errOpen, errAccept); err != nil {
			return err
		}
		first.Reset(p2p.CodeShutdown)
		_, errSecond := a.Open(ctx, "b", "/second")
		in.Stream.Reset(p2p.CodeShutdown)
		_, errThird := a.Open(ctx, "b", "/third")
		in, errAccept = b.Accept(ctx)
		if err := errors.Join(errSecond, errThird, errAccept); err != nil || in.Protocol != "/third" {
			return fmt.Errorf("accepted %q: %v", in.Protocol, err)
		}
		return nil
	})
}

func TestHandleAddsToTheListedProtocols(t *testing.T) {
	inBoth(t, func(ctx context.Context) error {
		a, b, err := connectedPair(ctx, simnet.NodeConfig{}, simnet.NodeConfig{Protocols: []string{"/x/1"}})
		if err != nil {
			return err
		}
		if err := errors.Join(b.Handle([]string{"/x/2"}), b.Handle([]string{"/x/3"})); err != nil {
			return err
		}
		for protocol, want := range map[string]error{"/x/1": nil, "/x/2": nil, "/x/3": nil, "/x/4": p2p.ErrProtocol} {
			stream, err := a.Open(ctx, "b", protocol)
			if err == nil {
				_, err = stream.Write([]byte{1})
			}
			if !errors.Is(err, want) {
				return fmt.Errorf("%s: got %v, want %v", protocol, err, want)
			}
		}
		return nil
	})
}

func TestOnlyStreamsThatHaveArrivedFillTheQueue(t *testing.T) {
	const streams = 100 // more than the default AcceptMax
	simulate(t, near, func(ctx context.Context, w wired) error {
		for range streams {
			if _, err := w.a.Open(ctx, "b", "/burst/1"); err != nil {
				return err
			}
		}
		if err := env.Sleep(ctx, time.Second); err != nil {
			return err
		}
		late, err := w.a.Open(ctx, "b", "/late/1")
		if err != nil {
			return err
		}
		var reset *p2p.ResetError
		if _, err := late.Read(make([]byte, 1)); !errors.As(err, &reset) || reset.Code != p2p.CodeLimit {
			return fmt.Errorf("a stream that meets a full queue reads %v", err)
		}
		ctx, cancel := env.WithTimeout(ctx, time.Second)
		defer cancel()
		for i := range streams {
			if _, err := w.b.Accept(ctx); err != nil {
				return fmt.Errorf("stream %d of the burst: %w", i+1, err)
			}
		}
		return nil
	})
}
