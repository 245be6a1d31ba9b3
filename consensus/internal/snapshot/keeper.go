package snapshot

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// View is host.SnapshotView.
type View interface {
	Save(ctx context.Context, w io.Writer) error
	Release()
}

// App is the state that a Keeper saves and replaces.
type App interface {
	OpenView(ctx context.Context) (View, error)
	Restore(ctx context.Context, m Manifest, data io.Reader) error
}

// Keeper opens, saves, retains, fetches and restores the snapshots of one application. Its caller says
// when to save, and which sources to trust.
type Keeper struct {
	*Store
	app   App
	loans *stm.Var[[]*loan]
	lent  bool // there has been a loan
}

// OpenKeeper is Open for the snapshots of an application.
func OpenKeeper(st store.Store, prefix string, app App) (*Keeper, error) {
	s, err := Open(st, prefix)
	if err != nil {
		return nil, err
	}
	return &Keeper{Store: s, app: app, loans: stm.NewVar[[]*loan](nil)}, nil
}

// OpenView returns the application's current state. Call it on the task that changes that state.
func (k *Keeper) OpenView(ctx context.Context) (View, error) {
	view, err := k.app.OpenView(ctx)
	if err != nil {
		return nil, fmt.Errorf("consensus: opening a snapshot: %w", err)
	}
	return view, nil
}

// Save is Store.Copy for a caller that does not read the snapshot.
func (k *Keeper) Save(ctx context.Context, index uint64, meta []byte, view View) error {
	stored, err := k.Copy(ctx, index, meta, view)
	if err == nil {
		stored.Release(ctx)
	}
	return err
}

// Restore replaces the application's state. If the application refuses the snapshot, that stays stored.
// It first recalls the views that are still being read.
func (k *Keeper) Restore(ctx context.Context, p *Snapshot) error {
	if k.lent {
		k.Recall(ctx)
	}
	if err := p.Read(ctx, func(r io.Reader) error { return k.app.Restore(ctx, p.Manifest, r) }); err != nil {
		return fmt.Errorf("consensus: restoring the snapshot at %d: %w", p.Index, err)
	}
	return nil
}

// RetainFrom prunes the snapshots below an index.
func (k *Keeper) RetainFrom(ctx context.Context, floor uint64) error {
	return k.Prune(ctx, func(m Manifest) bool { return m.Index >= floor })
}

// RetainAligned prunes the snapshots below newest, except for the last count at multiples of every. One
// between the multiples displaces none of those, since other members may have only them. It returns the
// lowest index that is left, which may be that of a transfer.
func (k *Keeper) RetainAligned(ctx context.Context, newest, every uint64, count int) (floor uint64, _ error) {
	all, err := stm.Query(ctx, k.List)
	if err != nil {
		return 0, err
	}
	floor = newest
	if all = slices.DeleteFunc(all, func(n Name) bool { return n.Index > newest || n.Index%every != 0 }); len(all) > 0 {
		floor = all[max(len(all)-count, 0)].Index
	}
	if err := k.Prune(ctx, func(m Manifest) bool { return m.Index >= newest || m.Index >= floor && m.Index%every == 0 }); err != nil {
		return 0, err
	}
	if all, err = stm.Query(ctx, k.List); len(all) == 0 {
		return 0, err
	}
	return min(floor, all[0].Index), nil
}

// Copy stores and releases a view. After an error it deletes what it has written, and nothing else.
func (s *Store) Copy(ctx context.Context, index uint64, meta []byte, view View) (*Snapshot, error) {
	defer view.Release()
	stored, err := s.Write(ctx, index, meta, func(w io.Writer) error { return view.Save(ctx, w) })
	if err != nil {
		_ = s.Prune(ctx, func(Manifest) bool { return true }) // if this fails too, the next Prune does it
		return nil, fmt.Errorf("consensus: saving the snapshot at %d: %w", index, err)
	}
	return stored, nil
}

// Clear prunes all snapshots, even if ctx has ended.
func (s *Store) Clear(ctx context.Context) error {
	return s.Prune(env.WithoutCancel(ctx), func(Manifest) bool { return false })
}

// Prefixed returns a view that writes some bytes ahead of another view.
func Prefixed(view View, prefix ...[]byte) View { return prefixed{view, prefix} }

type prefixed struct {
	View
	prefix [][]byte
}

func (p prefixed) Repeatable() bool { return Repeatable(p.View) }

func (p prefixed) Save(ctx context.Context, w io.Writer) error {
	for _, b := range p.prefix {
		if _, err := w.Write(b); err != nil {
			return err
		}
	}
	return p.View.Save(ctx, w)
}
