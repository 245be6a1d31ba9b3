package client

import (
	"context"
	"errors"
	"slices"

	"github.com/synodkit/synod/env"
)

// Led asks one member after the other until one answers as the leader. elsewhere says whether an answer is none, because its sender does not lead, and which member
// does as far as that one knows ("" if it does not). What is not the address of a member is not followed.
func (c *Client[Q, A]) Led(ctx context.Context, q Q, elsewhere func(a A) (leader string, yes bool)) (a A, err error) {
	e := &Undecided{Members: len(c.Members)}
	if len(c.Members) == 0 {
		e.cause = errors.New("the list of members is empty")
		return a, e
	}
	at, hops := int(c.led.Load()), 0
	turn := at // hints do not move it, or a stale one could keep the others from being asked
	for {
		_, a, err = c.ask(ctx, c.Members[at], q)
		leader, away := "", false
		if err == nil {
			if leader, away = elsewhere(a); !away {
				c.led.Store(int32(at))
				return a, nil
			}
		} else if ctx.Err() == nil {
			e.Last = err
		}
		next := slices.Index(c.Members, leader)
		if hops++; next >= 0 && next != at && hops < len(c.Members) {
			at = next
			continue
		}
		turn = (turn + 1) % len(c.Members)
		at, hops = turn, 0
		if err := env.Sleep(ctx, c.patience()/8); err != nil {
			e.cause = err
			return a, e
		}
	}
}
