package node

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sort"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/blockfetch"
	"github.com/synodkit/synod/stm"
)

const (
	rivalTurn = 2 * time.Second
	// A rival's next block may take rivalTimeout of its turns, plus its transfer at rivalBytesPerSecond.
	rivalTimeout        = 4 * time.Second
	rivalBytesPerSecond = 16 << 10
)

var (
	errRivalFinal   = errors.New("it conflicts with a final block")
	errRivalLimited = errors.New("its blocks may not be fetched now")
	errRivalGone    = errors.New("the peer no longer has its blocks")
	errRivalLate    = errors.New("its next block has not arrived")
)

// rivals fetches and executes forks on which stake has moved. The next header of such a fork can be
// checked only with the fork's own state, and the headers before it may be too few to win. One fork
// is executed at a time, and peers take turns. Chain selection keeps and bounds the blocks and their
// states, so all peers share them.
type rivals struct {
	sync *forkSync

	wanted    *stm.Var[chain.Tip]       // of the rival whose turn it is
	abandoned *stm.Var[map[rival]error] // each ends its peer's sessions
	waited    map[rival]time.Duration   // for the next block, in earlier turns; belongs to run
}

// rival is a candidate whose next header waits for its stake. A new session makes a new rival,
// because it decodes the header again.
type rival struct {
	peer p2p.PeerID
	held *chain.Header
}

func newRivals(fs *forkSync) *rivals {
	return &rivals{
		sync: fs, waited: map[rival]time.Duration{},
		wanted:    stm.NewVar(chain.Tip{}).Label("node.rival"),
		abandoned: stm.NewVar[map[rival]error](nil).Label("node.abandoned"),
	}
}

func (rs *rivals) run(ctx context.Context) error {
	for last := p2p.PeerID(""); ctx.Err() == nil; {
		r, err := stm.Query(ctx, func(tx *stm.Tx) rival { return rs.beginTurn(tx, last) })
		if err != nil {
			return err
		}
		cause := rs.advance(ctx, r)
		held, err := stm.Query(ctx, func(tx *stm.Tx) []rival { return rs.endTurn(tx, r, cause) })
		if err != nil {
			return err
		}
		maps.DeleteFunc(rs.waited, func(r rival, _ time.Duration) bool { return !slices.Contains(held, r) })
		last = r.peer
	}
	return ctx.Err()
}

// all returns the rivals in the order of their peers.
func (rs *rivals) all(tx *stm.Tx) (all []rival) {
	for _, c := range rs.sync.candidates.All(tx) {
		if h := c.Progress(tx).Held; h != nil {
			all = append(all, rival{c.Peer(), h})
		}
	}
	return all
}

// beginTurn waits for a rival with blocks to execute, preferring the peers after last.
func (rs *rivals) beginTurn(tx *stm.Tx, last p2p.PeerID) rival {
	due := slices.DeleteFunc(rs.all(tx), func(r rival) bool { return rs.abandoned.Get(tx)[r] != nil || rs.next(tx, r) == nil })
	tx.Check(len(due) > 0)
	r := due[max(0, slices.IndexFunc(due, func(r rival) bool { return r.peer > last }))]
	headers, _ := rs.sync.candidates.Of(tx, r.peer)
	rs.wanted.Set(tx, headers.Tip())
	return r
}

// endTurn abandons r if there is a cause, and returns the rivals that are left.
func (rs *rivals) endTurn(tx *stm.Tx, r rival, cause error) []rival {
	all := rs.all(tx)
	if cause != nil {
		abandoned := with(rs.abandoned.Get(tx), r, cause)
		maps.DeleteFunc(abandoned, func(r rival, _ error) bool { return !slices.Contains(all, r) })
		rs.abandoned.Set(tx, abandoned)
	}
	rs.wanted.Set(tx, chain.Tip{})
	return all
}

// next returns the first block of a rival that is not executed. It returns nil if the rival has moved
// on, and if it is better than the selection, since it is then fetched and executed anyway.
func (rs *rivals) next(tx *stm.Tx, r rival) *chain.Header {
	view := rs.sync.view
	headers, _ := rs.sync.candidates.Of(tx, r.peer)
	ours := view.fragment(tx)
	shared, ok := headers.Intersect(ours)
	if !ok || !slices.Contains(rs.all(tx), r) || view.chain.BetterChain(headers, ours) {
		return nil
	}
	if i := view.executed(tx, headers, shared); i < headers.Len() {
		return headers.At(i)
	}
	return nil
}

// advance executes a rival's blocks as they arrive, for one turn. Its error abandons the rival.
func (rs *rivals) advance(ctx context.Context, r rival) error {
	for end := env.Now(ctx).Add(rivalTurn); env.Now(ctx).Before(end); {
		since := env.ClockOf(ctx).Elapsed()
		next, err := stm.Query(ctx, func(tx *stm.Tx) *chain.Header { return rs.next(tx, r) })
		if next == nil {
			return err
		}
		arrived, err := stm.Atomically(ctx, func(tx *stm.Tx) (bool, error) { return rs.await(tx, r, next, end) })
		if err != nil {
			return err
		}
		if !arrived {
			limit := rivalTimeout + time.Duration(next.Fields().BodySize/rivalBytesPerSecond)*time.Second
			if rs.waited[r] += env.ClockOf(ctx).Elapsed() - since; rs.waited[r] >= limit {
				return fmt.Errorf("%w: block %v, limit is %v", errRivalLate, next, limit)
			}
			return nil
		}
		delete(rs.waited, r)
		if err := rs.sync.view.chain.Execute(ctx, next.Hash()); err != nil {
			return err
		}
	}
	return nil
}

// await reports whether a rival's next block arrives before the end of its turn, and returns an error
// if it never will.
func (rs *rivals) await(tx *stm.Tx, r rival, next *chain.Header, end time.Time) (bool, error) {
	fs := rs.sync
	if err := fs.view.chain.Invalid(tx, next.Hash()); err != nil || fs.view.chain.Has(tx, next.Hash()) {
		return true, err
	}
	if rs.next(tx, r) != next || env.Reached(tx, end) {
		return false, nil
	}
	for _, p := range fs.bodies.Peers(tx) {
		if p.ID == r.peer && p.Why == blockfetch.Declined {
			return false, errRivalGone
		}
	}
	for peer, headers := range fs.offered(tx) {
		if peer == r.peer && headers.Tip() == rs.wanted.Get(tx) {
			return false, stm.ErrRetry
		}
	}
	return false, errRivalLimited
}

// executed returns how many of a candidate's headers are selected or have a fork state. shared is
// the last selected one.
func (v *chainView) executed(tx *stm.Tx, candidate chain.Fragment, shared chain.Point) int {
	last, _ := candidate.Index(shared)
	return sort.Search(candidate.Len(), func(i int) bool {
		_, known := v.chain.ForkState(tx, candidate.At(i).Hash())
		return i > last && !known
	})
}
