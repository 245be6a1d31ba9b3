package spec

// Defaults replaces the defaults of a program's flags. A zero field keeps the usual one. A network
// that has run before keeps its protocol and its nodes.
type Defaults struct {
	// Consensus is the protocol of new networks, and must be among Ledger.Protocols. The default is
	// Tendermint, or the first of Ledger.Protocols if they do not begin with the whole built-in catalog.
	Consensus string
	// InitNodes is the number of validators that init creates. The default is 4, and 5 under Snowman.
	InitNodes int
	// Image is the container image in the files of init --deploy. The default is Ledger.Name with the tag "local".
	Image string
	// ProtocolOptions replaces defaults of Ledger.Options for a new network that runs one of these protocols.
	ProtocolOptions map[string]Args
}
