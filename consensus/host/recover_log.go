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

func (f anyLogFamily) recoverLog(ctx context.Context, c RecoverConfig, traits Traits) error {
	config := Config{Store: c.Store, Self: c.Self, Log: LogConfig{Machine: struct{ StateMachine }{}}} // nothing is applied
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
	switch {
	case position < 0 && !listed: // it has never voted
		return l.forget(ctx)
	case hasLog && traits.Recovers && !id.Joined(): // a fixed form has no roster, and numbers its members by position
		return rule.Reassign(ctx, c.Store, l.tableName(), rule.Peer(position))
	case hasLog && listed && f.Recover != nil:
		return f.adoptLog(ctx, l, &id, self, c)
	case c.Restart:
		return l.forget(ctx)
	case !hasLog && traits.Recovers:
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
