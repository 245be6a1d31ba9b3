package advertise

import (
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/table"
)

// meter is a stream that reports the bytes that it reads, since a session reports only whole messages.
type meter struct {
	p2p.Stream
	read func(bytes int)
}

type probingMeter struct {
	meter
	p2p.Prober
}

// metered wraps a stream. The result offers Probe only if s does: a session takes a probe that
// succeeds for proof that the peer is there.
func metered(s p2p.Stream, read func(bytes int)) p2p.Stream {
	m := meter{s, read}
	if prober, ok := s.(p2p.Prober); ok {
		return probingMeter{m, prober}
	}
	return m
}

// Read implements p2p.Stream.
func (m meter) Read(p []byte) (int, error) {
	n, err := m.Stream.Read(p)
	if n > 0 {
		m.read(n)
	}
	return n, err
}

// Tap passes on that of a simulated stream, by which a record of the simulation names messages.
func (m meter) Tap() func(*p2p.Session, table.Step) error {
	if s, ok := m.Stream.(interface {
		Tap() func(*p2p.Session, table.Step) error
	}); ok {
		return s.Tap()
	}
	return nil
}
