package node

import (
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/chainsync"
	"github.com/synodkit/synod/stm"
)

// ErrPruned says that a peer no longer stores the blocks that this node needs.
var ErrPruned = errors.New("node: the peer has pruned the blocks that we need")

// errJumped ends the sessions with a peer, whose positions refer to the old chain.
var errJumped = errors.New("node: the chain has jumped to a snapshot")

// pruningPauseMax is the longest time between two looks at whether the chain stands still.
const pruningPauseMax = 30 * time.Second

// pruning knows which peers say that they have pruned the blocks that this node needs.
type pruning struct {
	cfg        *settings
	view       *chainView
	links      *links
	members    *members
	candidates *chainsync.Candidates
	followed   func(*stm.Tx) []p2p.PeerID

	oldest   *stm.Var[map[p2p.PeerID]chain.BlockNo] // of followed peers, if it was above the final block
	jumpedTo *stm.Var[chain.BlockNo]                // the last snapshot installed since the start
}

// watch asks for a peer's oldest block while the node gets nothing from it. It returns errResting
// once the peer is not active, and never nil.
func (p *pruning) watch(ctx context.Context, peer p2p.PeerID, active func(*stm.Tx, p2p.PeerID) bool) error {
	jumpedTo := p.jumpedTo.Load(ctx)
	for pause := min(p.cfg.Genesis.SlotLength, time.Second); ; pause = min(2*pause, pruningPauseMax) {
		before, _ := stm.Query(ctx, p.view.Finalized) // fails only when the wait below does
		timer := env.NewTimer(ctx, pause)
		stuck, err := stm.Atomically(ctx, func(tx *stm.Tx) (bool, error) {
			if !active(tx, peer) {
				return false, errResting
			}
			if p.jumpedTo.Get(tx) != jumpedTo {
				return false, errJumped
			}
			tx.Check(timer.Fired(tx))
			old := p.cfg.Genesis.SlotAt(env.Time(tx)) > before.Point.Slot+chain.Slot(p.cfg.K) // peers keep K blocks
			return p.disjoint(tx, peer) || p.view.Finalized(tx) == before && (old || pause == pruningPauseMax), nil
		})
		if timer.Stop(); err != nil {
			return err
		}
		if stuck {
			p.ask(ctx, peer)
		}
	}
}

// ask notes a peer's oldest block, if it answers.
func (p *pruning) ask(ctx context.Context, peer p2p.PeerID) {
	_ = p.links.askCertificates(ctx, peer, func(ctx context.Context, asker certificateAsker) error {
		a, err := asker.Ask(certificateQuestion{Height: math.MaxUint64})
		if err == nil {
			p.note(ctx, peer, chain.BlockNo(a.Base))
		}
		return err
	})
}

// note records an answer, or with 0 forgets it. It outlasts the sessions, which such a peer keeps ending.
func (p *pruning) note(ctx context.Context, peer p2p.PeerID, oldest chain.BlockNo) {
	_ = stm.Do(ctx, func(tx *stm.Tx) error { // fails only when the node ends
		if all := p.oldest.Get(tx); oldest > p.view.Finalized(tx).BlockNo {
			p.oldest.Set(tx, with(all, peer, oldest))
		} else if all[peer] > 0 {
			p.oldest.Set(tx, without(all, peer))
		}
		return nil
	})
}

// disjoint reports whether chain-sync has found no block in common with a peer.
func (p *pruning) disjoint(tx *stm.Tx, peer p2p.PeerID) bool {
	_, shared := p.candidates.Of(tx, peer)
	return p.cfg.Engine.Forks != nil && !shared
}

// ahead returns the peers whose blocks begin beyond this node's reach.
func (p *pruning) ahead(tx *stm.Tx) []p2p.PeerID {
	all := p.oldest.Get(tx)
	return slices.DeleteFunc(sorted(all), func(peer p2p.PeerID) bool {
		reached := !p.cfg.votesFinalize() && all[peer] <= p.view.Tip(tx).BlockNo && !p.disjoint(tx, peer)
		return reached || all[peer] <= p.view.Finalized(tx).BlockNo
	})
}

// stranded reports whether most peers are ahead, so that a block made here would start a private
// chain. Their word is unproven, so validators count by weight, and others only if there are none.
func (p *pruning) stranded(tx *stm.Tx) bool {
	ahead := p.ahead(tx)
	if len(ahead) == 0 {
		return false
	}
	epoch, followed := p.view.Epoch(tx), slices.Concat(p.followed(tx), ahead)
	slices.Sort(followed)
	followed = slices.Compact(followed)
	var total, agreeing uint64
	for _, peer := range followed {
		key, _ := p.members.keyOf(tx, peer)
		if total += epoch.WeightOf(key); slices.Contains(ahead, peer) {
			agreeing += epoch.WeightOf(key)
		}
	}
	if total > 0 {
		return 2*agreeing > total
	}
	own := p.cfg.Engine.Key
	return 2*len(ahead) > len(followed) && (own.IsZero() || 2*epoch.WeightOf(own.Public()) <= epoch.Total())
}

// atSnapshot reports whether the chain still ends at the snapshot that it has jumped to. Peers have at
// least K more blocks.
func (p *pruning) atSnapshot(tx *stm.Tx) bool {
	at := p.jumpedTo.Get(tx)
	return at > 0 && p.view.Tip(tx).BlockNo == at
}
