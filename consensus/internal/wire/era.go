package wire

// An era is the time between two restarts of all members from a copy. The epoch in a fact, a decision or
// a stored tip has the era in its high bits, so no signature of one era is valid in another. The low
// bits are the epoch's number, which counts the changes of members.
const (
	numberBits = 40

	// EraMax is the last era.
	EraMax = 1<<(64-numberBits) - 1
)

// Era returns the era of an epoch.
func Era(epoch uint64) uint64 { return epoch >> numberBits }

// EpochNumber returns an epoch without its era.
func EpochNumber(epoch uint64) uint64 { return epoch & (1<<numberBits - 1) }

// InEra returns the epoch with the same number in an era.
func InEra(epoch, era uint64) uint64 { return era<<numberBits | EpochNumber(epoch) }

// Continues reports whether an epoch is the known one, in the same era or a later one.
func Continues(epoch, known uint64) bool {
	return epoch >= known && EpochNumber(epoch) == EpochNumber(known)
}
