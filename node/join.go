package node

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/node/light"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/chainsync"
	"github.com/synodkit/synod/p2p/handshake"
	"github.com/synodkit/synod/p2p/statesync"
	"github.com/synodkit/synod/registry"
)

// ErrNotJoined says that no peer had a state to begin with. [Start] then applies the chain from the genesis.
var ErrNotJoined = errors.New("node: no peer has a state to begin with")

// ErrPinnedJoin takes the place of [ErrNotJoined] if Config.JoinValidators is set. Do not call [Start]
// after it: a replay from the genesis would accept the history that the pin is to rule out.
var ErrPinnedJoin = errors.New("node: no state from the pinned validators, and no replay while they are pinned")

// errJoined ends Join's scope.
var errJoined = errors.New("node: joined")

// joiner fetches a peer's state into a store without a chain. The store gets a chain only once the
// block is known to be final and the state has been decoded.
type joiner struct {
	cfg          *settings
	alerts       *alerts
	view         *chainView
	links        *links
	conduct      *conduct
	greeter      *greeter
	acceptor     *acceptor
	certificates certificateStore
}

// run implements [Join].
func (j *joiner) run(ctx context.Context) (at chain.Tip, err error) {
	cfg := j.cfg
	if err := checkIdentity(ctx, cfg.Store, cfg.Genesis, j.cfg.Engine.Name); err != nil {
		return at, err
	}
	if begun, err := chainsel.Begun(j.view.chainConfig()); begun || err != nil {
		return at, err
	}
	if !j.cfg.votesFinalize() && j.pinned() {
		return at, fmt.Errorf("%w: engine %q has no certificates, so it cannot check Config.JoinValidators", ErrPinnedJoin, j.cfg.Engine.Name)
	}
	if j.cfg.votesFinalize() && j.cfg.Engine.Finality == nil || !j.cfg.votesFinalize() && j.cfg.Engine.Forks.Vouch == nil {
		return at, fmt.Errorf("%w: engine %q cannot prove a block final", j.notJoined(), j.cfg.Engine.Name)
	}
	if j.cfg.votesFinalize() && j.inGenesis() { // a snapshot would skip the votes that reveal a lost store
		return at, fmt.Errorf("%w: a validator of the genesis may have voted, so it must replay the chain or use node/recovery", j.notJoined())
	}
	if j.cfg.Genesis.SlotAt(env.Now(ctx)) <= chain.Slot(j.joinDepth()) {
		return at, fmt.Errorf("%w: the chain is too young", j.notJoined())
	}
	err = registry.Run(ctx, func(ctx context.Context, s *registry.Scope) (err error) {
		s.Go("enforce", func(ctx context.Context) error { return cfg.Peers.Enforce(ctx, cfg.Network.Disconnect) })
		s.Go("accept", func(ctx context.Context) error { return j.acceptor.accept(ctx, s) }) // peers get a handshake, and no more
		if at, err = j.join(ctx, s); err == nil {
			err = errJoined
		}
		return err
	}, registry.WithName("join"))
	if !errors.Is(err, errJoined) {
		return chain.Tip{}, err
	}
	return at, nil
}

func (j *joiner) pinned() bool { return j.cfg.JoinValidators != chain.Hash{} }

// notJoined returns the sentinel of a join that has found no state.
func (j *joiner) notJoined() error {
	if j.pinned() {
		return ErrPinnedJoin
	}
	return ErrNotJoined
}

// inGenesis reports whether the node signs with a key of the genesis.
func (j *joiner) inGenesis() bool {
	if j.cfg.Engine.Key.IsZero() {
		return false
	}
	own := j.cfg.Engine.Key.Public()
	return slices.ContainsFunc(j.cfg.Genesis.Keys, func(k []byte) bool { return slices.Equal(k, own[:]) })
}

// joinDepth is how many headers must stand on the block of a state.
func (j *joiner) joinDepth() int { return max(j.cfg.K, len(j.cfg.Genesis.Keys)) }

type dialled struct {
	peer p2p.PeerID
	err  error
}

// join dials all peers at once, since it takes long to see that one is down, and asks one after another.
func (j *joiner) join(ctx context.Context, s *registry.Scope) (at chain.Tip, err error) {
	var dials []*registry.Task[dialled]
	for _, addr := range j.cfg.Dial {
		dials = append(dials, registry.Fork(s, "dial", func(ctx context.Context) (d dialled, _ error) {
			d.peer, d.err = j.cfg.Network.Connect(ctx, addr)
			return d, nil
		}))
	}
	failed := j.notJoined()
	for i, addr := range j.cfg.Dial {
		d, err := dials[i].Wait(ctx)
		if err = errors.Join(err, d.err); err == nil {
			at, err = j.joinBy(ctx, d.peer)
		}
		if ctx.Err() != nil {
			return at, ctx.Err()
		}
		if err == nil || errors.Is(err, errStore) {
			return at, err
		}
		j.alerts.emit(ctx, PeerEvent{Kind: Unreached, Peer: d.peer, Addr: addr, Err: err})
		failed = fmt.Errorf("%w; %s: %w", failed, addr, err)
	}
	return at, failed
}

// errStore marks a failure of our own, with which no other peer can help.
var errStore = errors.New("node: joining")

func ownFailure(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w: %w", errStore, err)
}

func (j *joiner) joinBy(ctx context.Context, peer p2p.PeerID) (at chain.Tip, err error) {
	var version uint16
	err = j.links.initiate(ctx, peer, handshake.Protocol(), func(ctx context.Context, c p2p.Conn) (err error) {
		version, err = handshake.Propose(ctx, c, j.greeter.shake)
		return err
	})
	switch {
	case err != nil:
		return at, err
	case j.cfg.Engine.Forks == nil && version < VersionHost:
		return at, fmt.Errorf("node: the peer has version %d, state sync with %s needs %d", version, j.cfg.Engine.Name, VersionHost)
	case j.cfg.votesFinalize():
		return j.joinCertified(ctx, peer)
	}
	cfg := statesync.Config{Depth: j.joinDepth(), Check: func(ctx context.Context, h *chain.Header) error { return j.checkJoined(ctx, peer, h) }}
	return j.fetchState(ctx, peer, cfg, func(s chain.Snapshot) error { return j.cfg.Engine.Forks.Vouch(s.After.Header, s.Headers) })
}

// fetchState stores a peer's snapshot if final accepts its block.
func (j *joiner) fetchState(ctx context.Context, peer p2p.PeerID, cfg statesync.Config, final func(chain.Snapshot) error) (at chain.Tip, err error) {
	cfg.BytesMax = j.cfg.JoinBytesMax
	cfg.Blame = func(err error) bool { return errors.Is(err, chainsel.ErrInvalid) || errors.Is(err, light.ErrForged) }
	cfg.Use = func(ctx context.Context, s chain.Snapshot) error {
		if err := final(s); err != nil {
			return err
		}
		if rooted := j.cfg.extensions.Rooted; rooted != nil {
			if _, ok := rooted.BlockRoot(s.After); !ok {
				return fmt.Errorf("node: block %v has no state root, so its snapshot cannot be verified", s.After.Header.Tip())
			}
		}
		err := chainsel.Begin(ctx, j.view.chainConfig(), s)
		if errors.Is(err, chainsel.ErrInvalid) {
			return err
		}
		if err == nil {
			at = s.After.Header.Tip()
		}
		return ownFailure(err)
	}
	err = j.links.initiate(ctx, peer, statesync.Protocol(), func(ctx context.Context, c p2p.Conn) error { return statesync.Fetch(ctx, c, cfg) })
	if at.BlockNo > 0 { // the state is stored, however the session has ended
		return at, nil
	}
	return at, err
}

// checkJoined judges a header that comes with a state. One whose slot is about to begin is waited for.
func (j *joiner) checkJoined(ctx context.Context, peer p2p.PeerID, h *chain.Header) error {
	err := j.conduct.checkSigned(ctx, peer, h)
	var later *chainsync.Later
	if errors.As(err, &later) {
		return env.Sleep(ctx, later.At.Sub(env.Now(ctx)))
	}
	return err
}
