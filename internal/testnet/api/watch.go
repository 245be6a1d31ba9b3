package api

import (
	"context"
	"iter"
	"time"

	"github.com/synodkit/synod/env"
)

const (
	quietMax     = heartbeat * 3 / 2 // a stream without a line for so long is buffered or dead
	pollPauseMin = 200 * time.Millisecond
	pollPauseMax = time.Second // spares a proxy that also limits requests
)

// Watch is like Events, but asks for the status whenever the stream fails or falls silent: the node may
// have no room for another, and proxies refuse, cut and buffer streams. It may therefore yield the same
// status twice. It ends with an error only if that request fails too. Polling alone would use up a
// proxy's limit on requests.
func (c *Client) Watch(ctx context.Context) iter.Seq2[Status, error] {
	return func(yield func(Status, error) bool) {
		for pause := pollPauseMin; ; pause = min(2*pause, pollPauseMax) {
			for s := range c.eventsUntilQuiet(ctx) {
				if !yield(s, nil) {
					return
				}
				pause = pollPauseMin
			}
			s, err := c.Status(ctx)
			if !yield(s, err) || err != nil {
				return
			}
			if env.Sleep(ctx, pause) != nil {
				yield(Status{}, context.Cause(ctx))
				return
			}
		}
	}
}

// eventsUntilQuiet yields the events of one stream, until it fails or has been silent for quietMax.
func (c *Client) eventsUntilQuiet(ctx context.Context) iter.Seq[Status] {
	return func(yield func(Status) bool) {
		ctx, cancel := env.WithCancel(ctx)
		defer cancel()
		stop := after(ctx, quietMax, cancel)
		for s, err := range c.eventLines(ctx) { // it always ends with an error
			stop()
			if err != nil || s != nil && !yield(*s) {
				return
			}
			stop = after(ctx, quietMax, cancel)
		}
	}
}
