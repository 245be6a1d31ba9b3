package service

import (
	"context"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/service/internal/session"
	"github.com/synodkit/synod/store"
)

// tappedSessions is small, so that one Commit changes a record several times.
const tappedSessions = 3

// tappedApplier implements applytap.Applier.
type tappedApplier struct{ *applier }

func (a tappedApplier) Load(ctx context.Context, restoreInterrupted bool) error {
	if a.hasOwnDatabase() {
		a.restoring = restoreMark{store.NewMemory()}
	}
	if err := a.restoring.set(ctx, restoreInterrupted); err != nil {
		return err
	}
	if err := a.load(ctx); err != nil {
		return err
	}
	return a.activate(ctx, a.locked.index, a.supported)
}

func (a tappedApplier) Applied() int { return int(a.locked.sessions.Clock) }

func (a tappedApplier) Records() []byte {
	raw := a.position().encode()
	for _, r := range a.locked.sessions.Records() {
		raw = append(raw, r.Encode()...)
	}
	return raw
}

func (a tappedApplier) Apply(ctx context.Context, command []byte) ([]byte, error) {
	index := a.locked.sessions.Clock + 1
	raw, err := a.executeEntry(ctx, index, logEntry{
		level: a.locked.level,
		stamp: stampOf(time.Date(2030, time.January, 1, 0, 0, int(index), 0, time.UTC)),
		batch: session.Batch{Session: chain.Hash{byte(index % tappedSessions)}, Sequence: index, Commands: [][]byte{command}},
	})
	if err != nil {
		return nil, err
	}
	outcome, err := session.DecodeOutcome(raw)
	if err != nil || len(outcome.Results) == 0 {
		return nil, err
	}
	return outcome.Results[0], nil
}

func (a tappedApplier) Commit(ctx context.Context) error {
	return a.commit(ctx, a.locked.sessions.Clock)
}
