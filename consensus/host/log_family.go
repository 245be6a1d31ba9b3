package host

import (
	"context"
	"fmt"

	"github.com/synodkit/synod/consensus/canon"
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/internal/logcore"
	"github.com/synodkit/synod/consensus/internal/roster"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/stm"
)

// LogFamily is a [Protocol] whose rules replicate a log among members that may crash but do not lie.
// Package replog has its contract with the host. Its replicas are used through [Replica.Log].
type LogFamily[P any] struct {
	Name     string       // lower-case letters, digits and "-"; part of store keys
	Messages *canon.Codec // all that members send to each other

	// Table returns a member's rules. The host replaces the table's name.
	Table func(replog.Setup) rule.Table[P]

	// WriteBytes returns the size of the entries in a message from another member, so that the host
	// can keep each turn within one batch of the store.
	WriteBytes func(rule.Message) int

	// Changes says which replog.Reconfigure requests the rules take.
	Changes VoterChanges

	// Numbers, if not 0, keeps members' numbers below it. The numbers of removed members are then
	// reused, and the rules must be safe against a candidate that still counts the former owner.
	Numbers int

	// Fixed, if set, is a form of the protocol with the same name but another store, which runs in
	// place of these rules in a blockchain node. Clear it in a copy whose rules you change.
	Fixed Protocol

	// Recover is optional. Setting it declares that a member which has lost its store may continue with
	// another member's durable cells, if those include entries that were committed after it stopped.
	// [Recover] runs it as a rule's action on such cells, perhaps more than once, and drops its messages.
	// An error refuses the recovery.
	Recover func(tx *rule.Tx, state P, r Recovery) error
}

// FixedForm returns Fixed, or nil if that is unset or has another name. If Fixed is Raft's and would not
// run f's Table and Recover, the result's New returns [ErrConfig].
func (f LogFamily[P]) FixedForm() Protocol { return fixedForm(f.Name, f.Fixed, f.Table, f.Recover) }

func fixedForm(name string, fixed Protocol, table, hook any) Protocol {
	if fixed == nil {
		return nil
	}
	if own, _ := fixed.Describe(); own != name {
		return nil
	}
	if form, ok := fixed.(interface{ StandsFor(table, hook any) bool }); ok && !form.StandsFor(table, hook) {
		return outdatedForm{fixed}
	}
	return fixed
}

// outdatedForm is the fixed form of a protocol whose rules were replaced.
type outdatedForm struct{ Protocol }

func (f outdatedForm) New(Config) (*Replica, error) {
	name, _ := f.Describe()
	return nil, fmt.Errorf("%w: the Table or Recover of %s was replaced, but LogFamily.Fixed would run the original rules; "+
		"set Fixed to nil to run yours on a new chain", ErrConfig, name)
}

// VoterChanges says how a log protocol changes its voters. Learners can always come and go.
type VoterChanges uint8

// The ways to change voters.
const (
	FixedVoters   VoterChanges = iota // not at all
	SingleChanges                     // by adding or removing one at a time
	JointChanges                      // to any other set at once
)

// logProtocol is a LogFamily without the type of its state.
type logProtocol struct {
	name       string
	codec      roster.Codec
	writeBytes func(rule.Message) int
	changes    VoterChanges
	numbers    int
	run        logRunner
}

// logRunner runs a protocol's table under a name. Its arguments do not reach the replica; see opaque.
type logRunner func(ctx context.Context, core *logcore.Core, app logcore.App, name string, setup replog.Setup, w rule.Wiring, first func(*stm.Tx) []any) error

// Describe returns the protocol's name and traits.
func (f LogFamily[P]) Describe() (string, Traits) {
	return f.Name, Traits{Log: true, NeedsMemberLinks: true, Recovers: f.Recover != nil}.withDefaults()
}

// New returns a replica that has not touched its store yet, or [ErrConfig].
func (f LogFamily[P]) New(c Config) (*Replica, error) { return newLogFamilyReplica(f.erased(), f, c) }

func newLogFamilyReplica(f LogFamily[any], typed Protocol, c Config) (*Replica, error) {
	switch {
	case f.Name == "" || !isLogName(f.Name):
		return nil, fmt.Errorf("%w: the protocol's Name is %q, it must have 1 to 64 lower-case letters, digits and \"-\"", ErrConfig, f.Name)
	case f.Messages == nil || f.Table == nil || f.WriteBytes == nil:
		return nil, fmt.Errorf("%w: protocol %s needs Messages, Table and WriteBytes", ErrConfig, f.Name)
	case f.Numbers < 0 || uint64(f.Numbers) > uint64(rule.Host):
		return nil, fmt.Errorf("%w: protocol %s has Numbers %d, it must be from 0 to %d", ErrConfig, f.Name, f.Numbers, rule.Host)
	}
	if err := c.validateForLog(); err != nil {
		return nil, err
	}
	return newLogReplica(typed, c, f.Messages, logProtocol{
		name: f.Name, codec: roster.NewCodec(f.Messages, f.Numbers), writeBytes: f.WriteBytes, changes: f.Changes, numbers: f.Numbers,
		run: func(ctx context.Context, core *logcore.Core, app logcore.App, name string, setup replog.Setup, w rule.Wiring, first func(*stm.Tx) []any) error {
			table := f.Table(setup)
			table.Name = name
			return logcore.Run(ctx, core, table, w, app, first)
		},
	}), nil
}

func newLogReplica(f Protocol, c Config, messages *canon.Codec, p logProtocol) *Replica {
	r := newReplica(f, c)
	runner, fixed := c.Log.Machine.(logcore.Fixed)
	r.driver = newLog(&c, &p, fixed)
	if fixed {
		r.driver = &fixedLog{r.Log(), runner, messages}
	}
	r.net = newSessions(r, logFrameBytesMax)
	return &Replica{r}
}
