package host

import (
	"context"
	"fmt"
	"time"
)

// Speculator is a consensus.App that can work on top of undecided payloads. For a protocol with
// Traits.Speculates the host calls it in place of Prepare and Validate.
//
// pending lists the ancestors after the last applied height, oldest first. It may hold payloads
// that the application has not seen, or has refused. Results may be cached but must not become
// visible before Apply, which rolls back every branch that does not extend its payload.
type Speculator interface {
	PrepareOn(ctx context.Context, pending [][]byte, bytes int) ([]byte, error)
	ValidateOn(ctx context.Context, pending [][]byte, payload []byte) error
}

// Merger is a consensus.App for a protocol with Traits.Merges.
type Merger interface {
	// Merge returns the payload to apply for the batches of one decision. It must be deterministic.
	Merge(ctx context.Context, batches [][]byte) ([]byte, error)
}

// AuthorMerger can take the place of a [Merger]. An application that drops what exceeds a limit needs
// it to share the room, or one member could fill it in each decision.
type AuthorMerger interface {
	// MergeByAuthor is Merge with the number of the member that built each batch. A member may have
	// several. The numbers are verified only for a protocol with Admission.Links.
	MergeByAuthor(ctx context.Context, batches [][]byte, authors []int) ([]byte, error)
}

// SlotMerger is a [Merger] or an [AuthorMerger] that makes at most one block per slot of its clock.
// Under a protocol with Traits.MergesBySlot, a decision then waits a few rounds for a batch of a newer
// slot, and orders whole batches of at most [SlotBytesMax] in all. The others wait for the next decision.
// From version 3 of the rules on, a batch beyond the limit that Prepare was given may be dropped.
//
// Either all members' applications implement it, or none. Validate must put off a batch from the future.
type SlotMerger interface {
	// BatchSlot returns the slot in which a batch was made. It must be pure and quick, and accept any
	// bytes. It may be called by any task.
	BatchSlot(batch []byte) uint64
}

// SlotBytesMax bounds the bodies of one decision for a [SlotMerger]. A larger body is never ordered.
const SlotBytesMax = 768 << 10

// HeadFollower is a consensus.App that follows the fork choice.
type HeadFollower interface {
	// Prefer gets the undecided payloads up to the selected head, oldest first.
	Prefer(ctx context.Context, pending [][]byte) error
}

// EpochEnder is a [Speculator] that can tell from a payload alone that applying it changes the
// members. The host then fills the descendants of that payload with placeholders, which never reach
// the application and never verify as decisions. Without it, such descendants are discarded too,
// but a verifier that has missed the change could be shown a certificate for one.
// With Traits.Adopts the descendants may have payloads, which the next members decide.
type EpochEnder interface {
	// EndsEpoch must be pure, and true only if Apply returns other members for this payload.
	EndsEpoch(payload []byte) bool
}

// Archive is a consensus.App that stores the payloads that it applies, so that the decision log
// keeps only proofs. Apply must make its copy durable, or queue it in the replica's store. It is
// ignored with Traits.Merges.
//
// It may delete its oldest payloads. Once one is found missing, the replica offers only later heights, and
// peers fetch a snapshot. So keep the payloads from the older of the two newest snapshots on.
type Archive interface {
	// Payload returns an applied payload, or nil if it has none; an empty one is not nil.
	// It may be called by any task.
	Payload(ctx context.Context, height uint64) ([]byte, error)
}

// Persistent is a consensus.App whose state survives a restart. At a start it gets only the
// decisions that it lacks, and no Restore unless it is behind the last snapshot. If it is ahead of
// the decision log, it gets those heights again and must return the same outcomes.
type Persistent interface {
	AppliedHeight(ctx context.Context) (uint64, error)
}

// Later is an error of Validate or ValidateOn that puts the verdict off, or of Prepare or PrepareOn that
// puts the payload off. The host asks again after Wait, and goes on with other work meanwhile.
type Later struct{ Wait time.Duration }

// Error says how long the verdict is put off.
func (l *Later) Error() string { return fmt.Sprintf("consensus: validate again in %v", l.Wait) }
