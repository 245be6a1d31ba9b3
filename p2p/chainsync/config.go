package chainsync

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/stm"
)

// ClientConfig is what Follow needs of the node. The fields without a default are needed.
type ClientConfig struct {
	Candidates *Candidates                                      // where the candidate goes
	Selection  func(tx *stm.Tx) chain.Fragment                  // our chain: its newest K headers, or all if it is shorter
	Check      func(ctx context.Context, h *chain.Header) error // judges a header by itself; a *Later is waited for
	Prove      func(hs []*chain.Header)                         // if not nil, sees headers that have come together before Check sees each: it may verify them together
	K          int                                              // the security parameter, in blocks
	Ahead      int                                              // how far a candidate may be ahead of the selection, in blocks; default K+64
	RetryEvery time.Duration                                    // between searches for an intersection, default 2 s

	// DeepFork, if not nil, is called again and again while the peer's chain forks from ours below
	// the anchor of Selection.
	DeepFork func(ctx context.Context, fork *DeepForkError)

	// Pruned, if set beside DeepFork, is called again and again while the peer's oldest block is
	// after our tip.
	Pruned func(ctx context.Context, oldest chain.BlockNo)

	// CheckLink, if set, runs after Check with the candidate that h would extend. It reads what it
	// needs in tx, where it may wait, and returns the check itself, which runs outside.
	CheckLink func(tx *stm.Tx, candidate chain.Fragment, h *chain.Header) func(context.Context) error

	// ReadOn, if set, is asked once a candidate is Ahead blocks ahead. It returns how far this one may be
	// ahead instead, as for a chain of light blocks that may yet outweigh ours. A lower result changes nothing.
	ReadOn func(tx *stm.Tx, candidate chain.Fragment) int

	// TrackProgress keeps [Candidate.Progress] current.
	TrackProgress bool
}

const (
	aheadDefault = 64
	retryDefault = 2 * time.Second
)

// Later is an error of Check for a header that is good but early: Follow waits until At and checks again. Anything further ahead than
// the node tolerates must be another error.
type Later struct {
	At  time.Time
	Err error // the detail; may be nil
}

// Error says until when.
func (e *Later) Error() string {
	return fmt.Sprintf("chainsync: a header for later, %v: %v", e.At, e.Err)
}

// Unwrap gives the detail.
func (e *Later) Unwrap() error { return e.Err }

func (c *ClientConfig) complete() error {
	if c.Ahead == 0 {
		c.Ahead = c.K + aheadDefault
	}
	c.Ahead = min(c.Ahead, math.MaxInt-max(c.K, 0)) // their sum bounds a candidate
	if c.RetryEvery == 0 {
		c.RetryEvery = retryDefault
	}
	for _, f := range []struct {
		name string
		bad  bool
	}{
		{"Candidates", c.Candidates == nil}, {"Selection", c.Selection == nil}, {"Check", c.Check == nil},
		{"K", c.K < 1}, {"Ahead", c.Ahead < 1}, {"RetryEvery", c.RetryEvery < 0},
	} {
		if f.bad {
			return fmt.Errorf("chainsync: ClientConfig.%s is missing or out of range", f.name)
		}
	}
	return nil
}
