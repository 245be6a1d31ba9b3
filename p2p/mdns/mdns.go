package mdns

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/trace"
)

// Config says what to look for, and what to tell. Service, Addrs and Found are needed.
type Config struct {
	Service string                                       // all that name the same find each other: see Service
	Addrs   func() []string                              // where we are reached: multiaddresses that end in our identity, the best first. Asked each time
	Found   func(ctx context.Context, addr string) error // is told of each address of others, again if it is heard a minute later. An error ends Run
	Tracer  trace.Tracer[Paused]

	open func(s *registry.Scope, here bool) ([]line, error) // tests have lines of their own
}

// Paused says that nobody is looked for, nor finds us, because of Err, and that this is tried again every minute. It is told once, until it has worked for a minute.
type Paused struct{ Err error }

// Service is the name of the nodes of one chain, by its genesis hash.
func Service(genesis [32]byte) string { return "_synod-" + hex.EncodeToString(genesis[:4]) + "._udp" }

const (
	askLeast = time.Second
	askMost  = time.Hour

	retryAfter = time.Minute // trouble with the lines
)

// Run finds and is found until ctx ends. A machine that cannot multicast, now or at all, does not end it: see Paused.
func Run(ctx context.Context, cfg Config) error {
	r := records{service: cfg.Service, instance: fmt.Sprintf("%016x%016x", env.Rand(ctx).Uint64(), env.Rand(ctx).Uint64())}
	question, err := r.question()
	if err != nil {
		return fmt.Errorf("mdns: Config.Service %q: %w", cfg.Service, err)
	}
	if cfg.open == nil {
		cfg.open = open
	}
	for clock, told := env.ClockOf(ctx), false; ; {
		began := clock.Elapsed()
		err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error { return cfg.run(ctx, s, r, question) }, registry.WithName("mdns"))
		if !errors.Is(err, errLine) {
			return err
		}
		if told = told && clock.Elapsed()-began < retryAfter; !told {
			cfg.Tracer.Emit(ctx, Paused{err})
			told = true
		}
		if err := env.Sleep(ctx, retryAfter); err != nil {
			return err
		}
	}
}

// run is Run until there is trouble with the lines.
func (c Config) run(ctx context.Context, s *registry.Scope, r records, question []byte) error {
	_, here := c.told()
	lines, err := c.open(s, here)
	if err != nil {
		return err
	}
	for _, l := range lines {
		s.Go("listen", func(ctx context.Context) error { return c.listen(ctx, l, r) })
	}
	for pause := askLeast; ; pause = min(2*pause, askMost) {
		failed := make([]error, 0, len(lines))
		for _, l := range lines {
			if err := l.say(question); err != nil {
				failed = append(failed, err)
				continue
			}
			c.answer(l, r)
		}
		if len(failed) == len(lines) {
			return fmt.Errorf("%w: %w", errLine, errors.Join(failed...))
		}
		if err := env.Sleep(ctx, pause); err != nil {
			return err
		}
	}
}

// told are the addresses that others can use. Those that lead to this machine only are told if there are no others: then here is true.
func (c Config) told() (addrs []string, here bool) {
	all := c.Addrs()
	far := slices.DeleteFunc(slices.Clone(all), loopback)
	if len(far) == 0 {
		return fitting(all), true
	}
	return fitting(far), false
}

// answer tells where we are, if anybody can reach us. An answer that cannot be sent is as good as one that is lost.
func (c Config) answer(l line, r records) {
	if addrs, _ := c.told(); len(addrs) > 0 {
		var local []netip.Addr
		if s, ok := l.(socket); ok {
			local = s.local
		}
		if b := r.answer(addrs, local...); b != nil {
			_ = l.say(b)
		}
	}
}
