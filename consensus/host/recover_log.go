package host

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/synodkit/synod/consensus/internal/roster"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
)

// recoverLog implements [Recover] for a log. It makes the log in the copy that of c.Self where the protocol
// allows that, and otherwise deletes it or refuses. For a fixed form, f has only a name, and
// traits.Recovers says whether the member may continue.
func (f anyLogFamily) recoverLog(ctx context.Context, c RecoverConfig, traits Traits) error {
	unusedMachine := struct{ StateMachine }{} // nothing is applied
	config := Config{Store: c.Store, Self: c.Self, Log: LogConfig{Machine: unusedMachine}}
	if err := config.validateForLog(); err != nil {
		return err
	}
	l := newLogStore(&config, &logProtocol{name: f.Name})
	id, err := loadLogRecord[roster.Identity](l, logIdentityKey)
	if err != nil {
		return err
	}
	hasLog, err := l.rulesHaveRun()
	if err != nil {
		return err
	}
	position := slices.Index(c.Members, c.Self)
	self, listed := id.Roster.Find(c.Self)
	isMember := position >= 0 || listed
	hasFixedLog := hasLog && !id.Joined() // a fixed form stores no identity
	switch {
	case !isMember:
		// It has never voted, so nobody relies on its log.
		return l.forget(ctx)
	case hasFixedLog && traits.Recovers:
		// A fixed form has no roster, and numbers its members by position.
		return rule.Reassign(ctx, c.Store, l.tableName(), rule.Peer(position))
	case hasLog && listed && f.Recover != nil:
		// Only the hook declares that a member may continue with another's votes and entries.
		return f.adoptLog(ctx, l, &id, self, c)
	case c.Restart:
		// All members begin a new log together. One that did so alone would have forgotten votes and
		// entries on which the others rely.
		return l.forget(ctx)
	case !hasLog && traits.Recovers:
		// Another copy would do, so this is no reason to restart all members.
		return fmt.Errorf("%w: the copy has no log of %s; take a member's", ErrConfig, f.Name)
	}
	return fmt.Errorf("%w: %s cannot continue from the log in this copy", ErrNeedsRestart, f.Name)
}

// adoptLog gives self the log and the vote of the member with identity donor. It takes the nonce by which
// the others know its lost store, or they would report the loss.
func (f anyLogFamily) adoptLog(ctx context.Context, l *logStore, donor *roster.Identity, self roster.Member, c RecoverConfig) error {
	id := donor.WithNonce(donor.Self, donor.Nonce)
	id.Self, id.Nonce = self, cmp.Or(id.NonceOf(self), env.Rand(ctx).Uint64()|1)
	if err := l.saveRecord(ctx, logIdentityKey, *id); err != nil {
		return err
	}
	if err := rule.Reassign(ctx, c.Store, l.tableName(), self.Number); err != nil {
		return err
	}
	table := f.Table(logSetup(ctx, l.config, id))
	table.Name = l.tableName()
	return runRecoverHook(ctx, table, l.protocol.wiring(l.config, id), f.Recover, Recovery{Restart: c.Restart, Slot: c.Slot})
}
