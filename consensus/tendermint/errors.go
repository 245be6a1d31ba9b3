package tendermint

import (
	"errors"
	"fmt"
)

var (
	// ErrStopped is returned by [Replica.Receive] after Run has ended.
	ErrStopped = errors.New("tendermint: the replica has stopped")

	// ErrRunning is returned by [Replica.Run] while another call of it is under way.
	ErrRunning = errors.New("tendermint: the replica is already running")

	// ErrNotDecided is returned by [Replica.LoadDecision] for a height that the replica has not decided.
	ErrNotDecided = errors.New("tendermint: height not decided")

	// ErrPruned is returned by [Replica.LoadDecision] for a decision older than Config.Keep.
	ErrPruned = errors.New("tendermint: decision pruned")

	// ErrDiverged says that this replica's application computed another state than the quorum did, or
	// than it did before a restart. The application is not deterministic, or is of another version.
	// It matches [ErrForked].
	ErrDiverged = fmt.Errorf("%w: the application has diverged", ErrForked)

	// errOverLimit refuses a well-formed proposal without blame: its sender may have a higher limit.
	errOverLimit = fmt.Errorf("%w: block over Limits.BlockBytes", ErrRefused)
)
