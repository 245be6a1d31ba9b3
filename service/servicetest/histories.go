package servicetest

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/synodkit/synod/env"
)

// every returns the ends of transactions of a size.
func (c *checker) every(size int) (ends []int) {
	for end := 0; end < len(c.commands); end += size {
		ends = append(ends, end)
	}
	return append(ends, len(c.commands))
}

// atSamples runs a history for each sample. Its description has a verb for that number.
func (c *checker) atSamples(fault error, description string, history func(at int) error) error {
	for _, at := range c.samples {
		if err := history(at); err != nil {
			return blame(err, fault, fmt.Sprintf(description, at))
		}
	}
	return nil
}

// checkDeterminism waits first, so that a clock in whole seconds shows here, and not in a later history.
func (c *checker) checkDeterminism(ctx context.Context) error {
	if err := env.Sleep(ctx, time.Second); err != nil {
		return err
	}
	err := c.runs(ctx, func(m *instance) error { return c.advance(ctx, m, c.every(1)...) })
	return blame(err, ErrNondeterministic, "the same commands were applied in another directory, when the clock was a second further")
}

func (c *checker) checkSharedCommits(ctx context.Context) error {
	if !c.durable {
		return nil
	}
	for _, size := range []int{2, 3} {
		if err := c.runs(ctx, func(m *instance) error { return c.advance(ctx, m, c.every(size)...) }); err != nil {
			return blame(err, ErrBlindApply, fmt.Sprintf("every %d commands shared a Commit", size))
		}
	}
	return c.atSamples(ErrBlindApply, "the first %d commands shared a Commit, and so did the others", func(at int) error {
		return c.runs(ctx, func(m *instance) error { return c.advance(ctx, m, at, len(c.commands)) })
	})
}

func (c *checker) checkSnapshots(ctx context.Context) error {
	return c.atSamples(ErrLossySnapshot, "an empty machine restored the snapshot at command %d", func(at int) error {
		return c.runs(ctx, func(m *instance) error { return c.restoreAndFinish(ctx, m, at, c.unbroken[at].snapshot) })
	})
}

func (c *checker) checkRestarts(ctx context.Context) error {
	return c.atSamples(ErrRestart, "the machine was synced, closed and reopened at command %d", func(at int) error {
		return c.runs(ctx,
			func(m *instance) error { return c.applyAndSync(ctx, m, at) },
			func(m *instance) error { return c.resume(ctx, m, at) },
		)
	})
}

func (c *checker) applyAndSync(ctx context.Context, m *instance, end int) error {
	if err := c.advance(ctx, m, end); err != nil {
		return err
	}
	return m.sync(ctx)
}

// checkRestores replaces each state by the last, as in a member that lags, and by the first, which shows
// every row that stays. A cache may hide old rows or keep them, so it goes on both with and without a restart.
func (c *checker) checkRestores(ctx context.Context) error {
	for _, target := range []int{len(c.commands), c.samples[0]} {
		description := fmt.Sprintf("a machine at command %%d restored the snapshot at command %d", target)
		err := c.atSamples(ErrOldStateKept, description, func(at int) error {
			replace := func(m *instance) error {
				if err := c.advance(ctx, m, at); err != nil {
					return err
				}
				return m.restore(ctx, target, bytes.NewReader(c.unbroken[target].snapshot))
			}
			replaceAndFinish := func(m *instance) error {
				if err := replace(m); err != nil {
					return err
				}
				return c.finish(ctx, m)
			}
			resume := func(m *instance) error { return failed("the next start", c.resume(ctx, m, target)) }
			return cmp.Or(c.runs(ctx, replaceAndFinish), c.runs(ctx, replace, resume))
		})
		if err != nil {
			return err
		}
	}
	return nil
}
