package chainsel

import (
	"fmt"
	"time"

	"github.com/synodkit/synod/chain"
)

// Verdict is what chain selection decided about a block.
type Verdict uint8

// The verdicts. The zero Verdict means that nothing is decided yet.
const (
	undecided Verdict = iota
	Extended          // on the selection; nothing was rolled back for it
	Switched          // on the selection, after a rollback
	NotBetter         // kept: no chain through it that may be valid is better than the selection
	Waiting           // kept: its predecessor is not known yet
	TooOld            // refused: at or below the point that no rollback passes
	TooFar            // refused: predecessor unknown, and too far ahead for its chain ever to fit into the volatile part
	Full              // refused: larger than the volatile part, or driven out of it by later blocks of the same round
	Invalid           // refused: it, or a block below it, is not valid
	Dropped           // the selection task ended before it decided
)

// String is the verdict in words.
func (v Verdict) String() string {
	words := [...]string{"undecided", "extended", "switched", "not better", "waiting", "too old", "too far", "full", "invalid", "dropped"}
	if int(v) < len(words) {
		return words[v]
	}
	return fmt.Sprintf("verdict %d", uint8(v))
}

// What happens to snapshots, as events say it.
const (
	snapshotWritten  = "written"
	snapshotUsed     = "used"
	snapshotUnusable = "unusable"
)

// Result is what became of a block: the verdict, and the selection's tip right after it. Later blocks may change what it tells: a block
// that waits may be selected, one that is selected may be rolled back.
type Result struct {
	Verdict Verdict
	Tip     chain.Tip
	Err     error // of Invalid: an *InvalidError; of Dropped: wraps ErrClosed
}

// Selected reports whether the block was on the selection; then it is stored, as far as Config.Durability says.
func (r Result) Selected() bool { return r.Verdict == Extended || r.Verdict == Switched }

// Switch is one move of the selection, and why it happened: To is better than From by the order.
type Switch struct {
	From, To chain.Tip
	At       chain.Point // the newest block that both chains hold
	Depth    int         // blocks rolled back, at most K; 0 for an extension
	Added    int         // blocks added
}

// Event is what a tracer sees, after it is true. Extended and Switched come once a move, with Move; the others once a block handed in; those of
// snapshots have no Verdict. That of a snapshot which replaces the selection of an open chain has Move.From and Move.To.
type Event struct {
	Verdict  Verdict
	Block    chain.Tip // the block judged; of a move: the new tip; of a snapshot: the block after which its state is
	Tip      chain.Tip // the selection's
	Move     Switch
	Adoption time.Duration `log:",omitempty" help:"From when a block was handed in until it was selected, and as durable as configured."` // of a move: its newest block's
	Why      string        // of Switched, NotBetter and refusals: the reason
	Snapshot string        // "written", "used" by Open, "unusable" to Open or when it was written (with Err), or empty
	Err      error         // of Invalid, and of an unusable snapshot
}

// Kind is the verdict in words, or that it is about a snapshot: for metrics.
func (e Event) Kind() string {
	if e.Snapshot != "" {
		return "snapshot " + e.Snapshot
	}
	return e.Verdict.String()
}

// String is the event as a line.
func (e Event) String() string {
	switch {
	case e.Snapshot != "" && e.Err != nil:
		return fmt.Sprintf("snapshot of %v: %s: %v", e.Block, e.Snapshot, e.Err)
	case e.Snapshot != "":
		return fmt.Sprintf("snapshot of %v: %s", e.Block, e.Snapshot)
	}
	switch e.Verdict {
	case Extended:
		return fmt.Sprintf("extended by %d to %v", e.Move.Added, e.Move.To)
	case Switched:
		return fmt.Sprintf("switched from %v to %v: %d blocks back to %v, %d added%s", e.Move.From, e.Move.To, e.Move.Depth, e.Move.At, e.Move.Added, because(e.Why))
	case Invalid:
		return fmt.Sprintf("%v", e.Err)
	}
	return fmt.Sprintf("block %v: %v%s; selection %v", e.Block, e.Verdict, because(e.Why), e.Tip)
}

func because(why string) string {
	if why == "" {
		return ""
	}
	return " (" + why + ")"
}

// Stats counts since Open. Its tags are for package trace/promsink.
type Stats struct {
	Moves     uint64 `metric:"selection_moves_total" help:"Moves of the selection."`
	Rollbacks uint64 `metric:"rollbacks_total" help:"Moves of the selection that took blocks off it."`
	Deepest   int    `metric:"rollback_deepest_blocks" help:"Blocks that one move has taken off the selection, at most."`
	Selected  uint64 `metric:"blocks_selected_total" help:"Blocks added to the selection."`
	Invalid   uint64 `metric:"blocks_invalid_total" help:"Blocks found invalid."`
	Refused   uint64 `metric:"blocks_refused_total" help:"Blocks that chain selection refused as too old or too far ahead."`
	Evicted   uint64 `metric:"blocks_evicted_total" help:"Blocks that left the volatile part, or found no room in it, because it was full."`
}
