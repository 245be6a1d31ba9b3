package peers

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/keyclaim"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// Store is what a ledger needs of a store.Store to outlive its process.
type Store interface {
	Get(key []byte) ([]byte, error)
	Apply(ctx context.Context, b *store.Batch, d store.Durability) (*store.Ticket, error)
}

const (
	scoresKey   = "peers/scores"
	keepVersion = 1
	keepEvery   = 10 * time.Second
)

// kept is the ledger on disk: who was refused, and the prefixes with a score.
type kept struct {
	_        struct{} `cbor:",toarray"`
	Version  uint64
	Peers    []keptScore
	Prefixes []keptScore
}

type keptScore struct {
	_    struct{} `cbor:",toarray"`
	Who  string
	Debt uint64 // points below 0
	From int64  // Unix milliseconds
}

func (l *ledger) Restore(ctx context.Context, st Store) error {
	raw, err := st.Get([]byte(scoresKey))
	if errors.Is(err, store.ErrNotFound) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("peers: reading the scores: %w", err)
	}
	var k kept
	if err := chain.Unmarshal(raw, &k); err != nil {
		return fmt.Errorf("peers: the stored scores are corrupt: %w", err)
	}
	if k.Version != keepVersion {
		return fmt.Errorf("peers: stored scores of version %d, want %d", k.Version, keepVersion)
	}
	return stm.Do(ctx, func(tx *stm.Tx) error {
		l.peers.restore(tx, k.Peers)
		l.prefixes.restore(tx, k.Prefixes)
		return nil
	})
}

// restore adds stored scores. None stands still for longer than a ban of today, whatever the clock said then.
func (b board) restore(tx *stm.Tx, all []keptScore) {
	for _, k := range all {
		b.change(tx, k.Who, func(_ score, now time.Time) score {
			from := time.UnixMilli(k.From)
			if latest := now.Add(b.cfg.BanFor); from.After(latest) {
				from = latest
			}
			return score{-float64(min(k.Debt, -ScoreMin)), from}
		})
	}
}

func (l *ledger) Keep(ctx context.Context, st Store) error {
	keys, err := keyclaim.Take(ctx, st, "a ledger of peers", scoresKey)
	if err != nil {
		return fmt.Errorf("peers: %w", err)
	}
	defer keys.Release()
	written := uint64(0)
	for {
		err := stm.Do(ctx, func(tx *stm.Tx) error { tx.Check(l.fines.Get(tx) != written); return nil })
		if err == nil {
			err = ctx.Err()
		}
		if now := l.fines.Load(env.WithoutCancel(ctx)); now != written {
			written = now
			if err := l.write(env.WithoutCancel(ctx), st); err != nil {
				return err
			}
		}
		if err != nil {
			return err
		}
		_ = env.Sleep(ctx, keepEvery) // a cancelled one is met by the next wait
	}
}

func (l *ledger) write(ctx context.Context, st Store) error {
	k, err := stm.Query(ctx, func(tx *stm.Tx) kept {
		return kept{Version: keepVersion, Peers: l.peers.kept(tx), Prefixes: l.prefixes.kept(tx)}
	})
	if err != nil {
		return err
	}
	raw, err := chain.Marshal(k)
	if err != nil {
		return fmt.Errorf("peers: %w", err)
	}
	b := new(store.Batch)
	b.Put([]byte(scoresKey), raw)
	if _, err := st.Apply(ctx, b, store.Queued); err != nil {
		return fmt.Errorf("peers: writing the scores: %w", err)
	}
	return nil
}

// kept are the scores low enough to refuse somebody.
func (b board) kept(tx *stm.Tx) (out []keptScore) {
	now := env.Time(tx)
	for who, s := range b.of.Get(tx).All() {
		if p := s.at(now, b.cfg.HalfLife); p < RefusedAt {
			from := s.from
			if from.Before(now) {
				from = now
			}
			out = append(out, keptScore{Who: who, Debt: uint64(math.Round(-p)), From: from.UnixMilli()})
		}
	}
	return out
}
