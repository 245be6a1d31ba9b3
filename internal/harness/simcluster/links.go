package simcluster

import (
	"context"
	"errors"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/sim/simnet"
)

// LinkFailure is a way in which links fail. Its text follows "the links" in a history.
type LinkFailure string

// The ways in which links fail.
const (
	Refusing LinkFailure = "refuse connections" // the programs must ask [Links.Refuses]
	Silent   LinkFailure = "go silent"
	OneWay   LinkFailure = "go silent in one direction"
)

// Links breaks single links of a network. A link works again when all its faults are undone.
type Links struct {
	net          *simnet.Net
	cut, clogged map[direction]int // the number of faults in force
}

type direction struct{ from, to p2p.PeerID }

// NewLinks returns the links of net.
func NewLinks(net *simnet.Net) *Links {
	return &Links{net: net, cut: map[direction]int{}, clogged: map[direction]int{}}
}

// Refuses reports whether a fault forbids connections between two addresses.
func (l *Links) Refuses(a, b p2p.PeerID) bool {
	return l.cut[direction{a, b}]+l.cut[direction{b, a}] > 0
}

// Sever breaks the links from some addresses to others.
func (l *Links) Sever(from, to []p2p.PeerID, how LinkFailure) Fault {
	return setting(1, -1, func(ctx context.Context, by int) (err error) {
		for _, a := range from {
			for _, b := range to {
				switch how {
				case Refusing:
					l.cut[direction{a, b}] += by
					err = errors.Join(err, l.net.Cut(ctx, a, b))
				case Silent:
					err = errors.Join(err, l.clog(ctx, a, b, by), l.clog(ctx, b, a, by))
				case OneWay:
					err = errors.Join(err, l.clog(ctx, a, b, by))
				}
			}
		}
		return err
	})
}

func (l *Links) clog(ctx context.Context, from, to p2p.PeerID, by int) error {
	l.clogged[direction{from, to}] += by
	if l.clogged[direction{from, to}] > 0 {
		return l.net.Clog(ctx, from, to)
	}
	return l.net.Unclog(ctx, from, to)
}
