package host

import (
	"errors"
	"fmt"

	"github.com/synodkit/synod/consensus/internal/wire"
)

var (
	// ErrConfig says that a configuration or a protocol cannot work. It is wrapped with the field.
	ErrConfig = errors.New("consensus: configuration")

	// ErrRunning is returned by [Replica.Run] while another call of it is under way.
	ErrRunning = errors.New("consensus: the replica is already running")

	// ErrStopped is returned for input after Run has ended.
	ErrStopped = errors.New("consensus: the replica has stopped")

	// ErrMessage says that bytes are malformed. The peer that sent them is to blame.
	ErrMessage = wire.ErrMessage

	// ErrRefused says that no correct replica sends such a message. The peer is to blame.
	ErrRefused = errors.New("consensus: refused")

	// ErrUnprovable says that the protocol has no proofs for third parties.
	ErrUnprovable = errors.New("consensus: the protocol has no proofs")

	// ErrNotDecided is returned for a height that the replica has not decided.
	ErrNotDecided = errors.New("consensus: height not decided")

	// ErrPruned is returned for a decision that the replica no longer has.
	ErrPruned = errors.New("consensus: decision pruned")

	// ErrForked says that two decisions conflict, so too much of the weight is faulty.
	ErrForked = errors.New("consensus: agreement is lost")

	// ErrDiverged says that the application computed another state or other members than the quorum
	// did, or another state than before a restart. It matches [ErrForked].
	ErrDiverged = fmt.Errorf("%w: the application has diverged", ErrForked)

	// ErrDataLost says that a member's store lacks facts that were signed with its key. The member
	// could contradict them, so Run refuses to go on, also after a restart. See Config.VoteFrom.
	ErrDataLost = errors.New("consensus: the validator has lost data")

	// ErrLocal, wrapped in an error of Validate or ValidateOn, says that the application has failed
	// and the payload may well be valid. Run ends with that error.
	ErrLocal = errors.New("consensus: local failure of the application")
)
