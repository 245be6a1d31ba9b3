package catalog

import (
	"context"
	"io"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/hosted"
)

// EngineConfig is what a node's engine is made with, whatever the protocol.
type EngineConfig = hosted.Config

// Check verifies a protocol and prints the results. assure.Suite.Check is one.
type Check = func(ctx context.Context, w io.Writer, o host.CheckOptions) error

// Entry is what tools need to know of a protocol. They go by its traits, never by its name.
type Entry struct {
	Name       string
	Summary    string // one line, for help texts
	Traits     host.Traits
	MembersMax int // 0: no limit

	Protocol host.Protocol                            // nil if it runs only in a node
	Engine   func(EngineConfig) (*node.Engine, error) // for node.Config.Engine
	Check    Check                                    // may be nil

	// Variant, if set, returns the entry of a name that states other parameters of this protocol.
	// VariantHelp describes such names in one line.
	Variant     func(name string) (Entry, bool)
	VariantHelp string
}

// Of returns the entry of a protocol that runs on the host. check may be nil.
func Of(p host.Protocol, summary string, check Check) Entry {
	e := Entry{Summary: summary, Protocol: p, Check: check}
	e.Engine = func(c EngineConfig) (*node.Engine, error) { return hosted.New(p, c) }
	if e.Name, e.Traits = p.Describe(); e.Traits.Log {
		e.MembersMax = replog.MembersMax
	}
	return e
}

// Tolerates returns how many of n members of equal weight may be down while the others go on.
// Without Traits.Quorum, one member suffices.
func (e Entry) Tolerates(n int) int {
	if e.Traits.Quorum == nil || n < 1 {
		return max(n-1, 0)
	}
	return n - int(e.Traits.Quorum(consensus.Weight(n)))
}

// FinalityLags reports whether votes finalize blocks some time after they were selected.
func (e Entry) FinalityLags() bool { return e.Traits.Forks && e.Traits.Quorum != nil }
