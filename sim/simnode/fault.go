package simnode

import (
	"context"
	"fmt"
	"time"
)

// Pause suspends all tasks of the node until Resume, as SIGSTOP or a long garbage collection does.
// The node stays up, its connections stay open and its clock keeps running. A crash ends the pause;
// Stop waits for Resume. Pause does nothing if the node is down or already paused.
func (n *Node) Pause(ctx context.Context) error { return n.setPaused(ctx, true) }

// Resume ends a pause. Timers that expired during it fire at once, in any order.
func (n *Node) Resume(ctx context.Context) error { return n.setPaused(ctx, false) }

func (n *Node) setPaused(ctx context.Context, paused bool) error {
	s, err := n.started(ctx)
	if err == nil && (s.up || !paused) {
		n.world.SetPaused(n.name, paused)
	}
	return err
}

// StepClock moves the node's clock forwards or backwards by d. The change outlasts restarts.
// Without [Node.UseMonotonicClock], durations measured across the step include it, and a sleep
// that began before a step backwards lasts that much longer. No wait ends sooner.
func (n *Node) StepClock(d time.Duration) {
	n.world.StepClock(n.name, d)
	n.noteClock("jumps by %v", d)
}

// UseMonotonicClock makes the node's clock behave as a real one does: its readings have a monotonic
// part, as those of time.Now have, so that sleeps, timeouts and measured durations ignore
// [Node.StepClock]. Call it before the first start. Compare such readings with Equal, not with ==.
func (n *Node) UseMonotonicClock() { n.world.UseMonotonicClock(n.name) }

const driftMax = 100_000

// SetDrift changes the rate of the node's clock to ppm parts per million fast, or slow if negative.
// The clock does not jump. It returns an error beyond 100,000 either way.
func (n *Node) SetDrift(ppm int64) error {
	if ppm < -driftMax || ppm > driftMax {
		return fmt.Errorf("simnode: drift is %d ppm, limit is %d either way", ppm, driftMax)
	}
	n.world.SetDrift(n.name, ppm)
	n.noteClock("drifts by %+d ppm", ppm)
	return nil
}
