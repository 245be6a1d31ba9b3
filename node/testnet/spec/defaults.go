package spec

// Defaults replaces the defaults of a program's flags. A zero field keeps the usual one. A network
// that has run before keeps its protocol and its nodes.
type Defaults struct {
	// Consensus is the protocol of new networks, and must be among Ledger.Protocols. The init command
	// writes it into each node's folder. Without it, init leaves the choice to the nodes' first start.
	Consensus string
	// InitNodes is the number of validators that init creates. The default is 3.
	InitNodes int
	// Image is the container image in the files of init --deploy. The default is "synod-testnet:local".
	Image string
	// UniqueComposeName ends the default name of a Compose project in eight digits of the genesis hash, so that a
	// second network does not replace the containers of the first. Otherwise that name is "synod", and init warns.
	// Package recommended leaves it alone, since scripts may name the containers.
	UniqueComposeName bool
	// ProtocolOptions replaces defaults of Ledger.Options for a new network that names one of these protocols.
	ProtocolOptions map[string]Args
	// Variants maps a protocol to the safer variant that a new stored network gets in its place: see
	// catalog.Entry.Variant. A stored network that runs the protocol itself is warned at each start.
	Variants map[string]string
	// RequireEra is recovery.Config.RequireEra for store restore: it asks for --era instead of guessing.
	RequireEra bool
	// CheckHost makes an HTTP interface on loopback refuse /checkpoint, /peers and /debug/ to a request
	// with a foreign Host, also without --http-host.
	CheckHost bool
	// ExclusiveSigner is the default of signer --exclusive, which refuses copies of a validator's store.
	ExclusiveSigner bool
	// LogEra is recovery.Config.LogEra for store restore --from: Raft, Zab and KRaft begin an era without --era.
	LogEra bool
	// RequireWeights makes init --keys-from ask for --weights, where weights exceed 1, before an earlier
	// node without weight becomes a validator. Otherwise that node gets 1, with a warning.
	RequireWeights bool
	// ShortHelp makes the program's --help list only the commands, without the flags of up.
	ShortHelp bool
}
