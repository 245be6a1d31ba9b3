package wire

import "github.com/synodkit/synod/chain"

// Inspector is an application that wants to read and forge the messages of its protocol. The host
// calls Inspect when it makes a replica, before it checks the configuration. Only tests have one.
type Inspector interface{ Inspect(Messages) }

// Messages describes the messages of a protocol in a cluster.
type Messages struct {
	Format
	Describe func(Fact) Description
	Direct   bool // replicas may need direct messages to decide
}

// Description is what the host knows about a fact.
type Description struct {
	Height, Round uint64
	Step          string
	Bodies        []chain.Hash // that it proposes
	Encoded       []byte       // its value
}
