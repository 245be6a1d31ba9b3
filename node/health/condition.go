package health

// Kind names a condition in logs, JSON and metric labels.
type Kind string

// The kinds that a node reports.
const (
	Halted       Kind = "halted"        // execution has stopped at a height, on purpose
	Forked       Kind = "forked"        // peers have other final blocks
	Syncing      Kind = "syncing"       // the node fetches a state, or replays its store
	Pruned       Kind = "pruned"        // peers no longer store the blocks that the node needs
	WrongGenesis Kind = "wrong_genesis" // peers have another genesis or consensus protocol
	WrongVersion Kind = "wrong_version" // peers need another release
	WrongEra     Kind = "wrong_era"     // a restore has given this node and a peer different histories or eras
	WrongClock   Kind = "wrong_clock"   // peers contradict the node's clock
	DiskFull     Kind = "disk_full"     // the store's disk is nearly full
	Signer       Kind = "signer"        // the external signer of a validator fails or is slow
	Behind       Kind = "behind"        // the node lacks recent blocks
	NoQuorum     Kind = "no_quorum"     // the chain does not grow, or nothing becomes final
	NoPeers      Kind = "no_peers"      // the node needs peers and has none
	NotVoting    Kind = "not_voting"    // a validator takes no part in consensus
	Starting     Kind = "starting"      // the node has not yet seen the chain grow, or not yet voted
	Weakened     Kind = "weakened"      // the protocol tolerates fewer faults than usual
	PeerLimit    Kind = "peer_limit"    // a limit has recently refused or dropped a public peer

	Unseated         Kind = "unseated"          // a validator has lost its seat, or still waits for it
	AbsentValidators Kind = "absent_validators" // validators take no part, so fewer others may fail
	Unreachable      Kind = "unreachable"       // a configured peer has no working connection
	ValidatorChurn   Kind = "validator_churn"   // many blocks change the validators, and are kept for ever
	UpgradeNeeded    Kind = "upgrade_needed"    // the chain has scheduled an upgrade that this program lacks
	OutdatedLedger   Kind = "outdated_ledger"   // the chain keeps execution rules with known faults

	CertificateExpiring Kind = "certificate_expiring" // a Praos validator will soon be unable to make blocks
	AttachmentFailed    Kind = "attachment_failed"    // the program's own tasks or sessions have recently failed
)

// Kinds returns the kinds that a node reports, with causes before their symptoms.
func Kinds() []Kind {
	return []Kind{
		Halted, Forked, Syncing, Pruned, WrongGenesis, WrongVersion, WrongEra, WrongClock, DiskFull, Signer, Behind, NoQuorum, NoPeers, NotVoting, Starting,
		AttachmentFailed, Weakened, PeerLimit, Unseated, AbsentValidators, Unreachable, ValidatorChurn, UpgradeNeeded, CertificateExpiring, OutdatedLedger,
	}
}

// Condition is one thing that is wrong with a node.
type Condition struct {
	Kind   Kind   `json:"kind"`
	Cause  string `json:"cause"`  // what the node has observed, with values
	Remedy string `json:"remedy"` // what the operator should do
	// Warning says that the node still does its job, and stays ready.
	Warning bool `json:"warning,omitempty"`
}

// Error returns the kind, the cause and the remedy as one line.
func (c Condition) Error() string {
	if c.Remedy == "" {
		return string(c.Kind) + ": " + c.Cause
	}
	return string(c.Kind) + ": " + c.Cause + "; " + c.Remedy
}
