package assure

import (
	"errors"

	"github.com/synodkit/synod/consensus/internal/adversary"
	"github.com/synodkit/synod/internal/harness/campaign"
	"github.com/synodkit/synod/sim/history"
)

// What a model or a simulation can find. Test for these with errors.Is.
var (
	ErrDisagreement    = campaign.ErrDisagreement   // two correct members decided differently
	ErrNoProgress      = campaign.ErrNoProgress     // a healthy quorum did not decide, or a member did not catch up
	ErrNotLinearizable = history.ErrNotLinearizable // a read is stale, or a command took effect twice or after it was declined

	ErrInvalid = adversary.ErrInvalid // an invalid payload was decided, or a genuine proof does not verify
	ErrAccused = adversary.ErrAccused // a correct member has contradicted itself
	ErrForged  = adversary.ErrForged  // an invalid proof verifies
	ErrQuorum  = adversary.ErrQuorum  // too little weight counts as a quorum
	ErrDeposed = adversary.ErrDeposed // faulty members alone have changed the leader

	ErrContract = errors.New("assure: the contract with the host is broken")
	ErrLatency  = errors.New("assure: unexpected latency")
)

// ErrSpec says that a specification, a cluster or an option cannot be checked as it is.
var ErrSpec = errors.New("assure: bad specification")

// ErrNoStep says that a [Script] cannot go on as it was told.
var ErrNoStep = errors.New("assure: no such step")
