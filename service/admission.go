package service

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/service/internal/codec"
	"github.com/synodkit/synod/service/internal/session"
	"github.com/synodkit/synod/service/internal/wire"
	"github.com/synodkit/synod/stm"
)

// admission refuses a command before it is ordered, unless the reachable members can all decode it.
type admission struct {
	group    *group
	commands *codec.Schema
	build    uint64 // a digest of Config.Version and the command's type; members that share it decode alike
	earlier  *stm.Var[[]earlierType]
}

// admit returns a proposal's batch with sparse commands.
func (a admission) admit(ctx context.Context, request wire.Request) (session.Batch, error) {
	if err := a.group.activator.beforeCommand(ctx); err != nil {
		return session.Batch{}, err
	}
	batch, err := a.decode(request)
	if err == nil {
		err = a.checkEarlierTypes(ctx, batch)
	}
	if err == nil {
		err = a.group.quota.admit(ctx, batch, request.Voters != 0)
	}
	if err == nil {
		err = a.consult(ctx, request, batch)
	}
	if errors.Is(err, ErrRejected) && len(batch.Commands) > 1 { // clients of every release then split the batch
		err = fmt.Errorf("%w: the commands must be sent separately: %v", ErrTooLarge, err)
	}
	return batch, err
}

func (a admission) decode(request wire.Request) (session.Batch, error) {
	batch, err := session.DecodeBatch(request.Body)
	if err != nil {
		return batch, fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	pruned := make([]byte, 0, len(request.Body))
	for i, command := range batch.Commands {
		start := len(pruned)
		if pruned, err = a.commands.Prune(pruned, command, codec.Optionals(request.Name)); err == nil {
			batch.Commands[i], err = pruned[start:], a.commands.Decode(pruned[start:], a.commands.New(), codec.Exact)
		}
		if err != nil {
			return batch, Reject(fmt.Errorf("%s: %s cannot decode it as %v: %v", wrongTypeText, a.group.self, a.commands, err))
		}
	}
	return batch, nil
}

// answer handles a wire.Decode request.
func (a admission) answer(request wire.Request) ([]byte, error) {
	batch, err := a.decode(request)
	return batchDigest(batch), err
}

func batchDigest(b session.Batch) []byte {
	digest := chain.HashOf(b.Encode())
	return digest[:]
}

// panel is the members that must be asked about a batch.
type panel struct {
	differing []ID // they run another build, and must answer
	starting  []ID // their build is unknown, and they need not
	vetoes    int  // how many refusals count
}

// panel gives a single member a veto only while this one is being upgraded or its version is not active yet.
// Otherwise one Byzantine member could stop all writes at any time by announcing another build.
func (a admission) panel(tx *stm.Tx) panel {
	g, p := a.group, panel{vetoes: 1}
	upgrading, mixed := g.identity.Get(tx).Build != a.build || g.activator.behind(tx), false
	for _, last := range g.probes.Get(tx) {
		mixed = mixed || last.err == nil && last.build != a.build
	}
	if !upgrading && !mixed {
		return p
	}
	members := g.orderer.members(tx)
	if !upgrading && g.traits.Byzantine {
		members = votersOf(members)
		p.vetoes = g.witnesses(len(members))
	}
	for _, m := range members {
		switch last, probed := g.probes.Get(tx)[m.ID]; {
		case probed && last.err == nil:
			if last.supported.sparse() && last.build != a.build {
				p.differing = append(p.differing, m.ID)
			}
		case !upgrading || !slices.Contains(g.config.Node.config.Network.Connected(tx), m.ID):
		case !probed || errors.Is(last.err, errNotReady):
			p.starting = append(p.starting, m.ID)
		}
	}
	return p
}

// consult has the members with other builds decode a batch, and compares what they read.
func (a admission) consult(ctx context.Context, request wire.Request, batch session.Batch) error {
	g, p := a.group, peek(ctx, a.panel)
	if len(p.differing)+len(p.starting) < p.vetoes {
		return nil
	}
	want := batchDigest(batch)
	objections := gather(ctx, slices.Concat(p.differing, p.starting), nil, func(ctx context.Context, peer ID) (error, bool) {
		switch response, err := a.ask(ctx, peer, request); {
		case errors.Is(err, ErrRejected):
			return Reject(fmt.Errorf("%v (reported by %s)", err, peer)), true
		case err != nil:
			return unavailable("%s runs another build, and has not said whether it can decode the command: %v", peer, err), slices.Contains(p.differing, peer)
		default:
			return Reject(fmt.Errorf("%s: %s and %s read it differently", wrongTypeText, peer, g.self)), !bytes.Equal(response.Body, want)
		}
	})
	if ctx.Err() != nil || len(objections) < p.vetoes {
		return marked(ctx.Err(), ErrUnavailable)
	}
	isSilence := func(err error) bool { return errors.Is(err, ErrUnavailable) }
	if refusals := slices.DeleteFunc(slices.Clone(objections), isSilence); len(refusals) >= p.vetoes {
		return refusals[0]
	}
	return objections[slices.IndexFunc(objections, isSilence)]
}

// ask has another member decode a proposal.
func (a admission) ask(ctx context.Context, peer ID, proposal wire.Request) (wire.Response, error) {
	g := a.group
	within := timeFor(g.config.Timeout, attemptTimeouts-1, len(proposal.Body), localBytesPerTimeout) + 2*g.probes.Load(ctx)[peer].took
	return g.ask(ctx, peer, wire.Request{Op: wire.Decode, Within: within, Name: proposal.Name, Body: proposal.Body})
}

// decodedElsewhere reports whether a correct voter confirms that it can decode a command.
func (a admission) decodedElsewhere(ctx context.Context, command []byte, sender codec.Optionals) bool {
	g, voters := a.group, idsOf(votersOf(peek(ctx, a.group.orderer.members)))
	witnesses := g.witnesses(len(voters))
	others := slices.DeleteFunc(voters, func(id ID) bool { return peek(ctx, func(tx *stm.Tx) bool { return a.sameBuild(tx, id) }) })
	if len(others) < witnesses {
		return false
	}
	proposal := wire.Request{Name: string(sender), Body: session.Batch{Commands: [][]byte{command}}.Encode()}
	enough := func(_ *stm.Tx, readers []ID) bool { return len(readers) >= witnesses }
	return enough(nil, gather(ctx, others, enough, func(ctx context.Context, peer ID) (ID, bool) {
		_ = awaitFor(ctx, g.config.Timeout, func(tx *stm.Tx) bool { _, current := g.announced(tx, peer); return current }) // after a start
		_, err := a.ask(ctx, peer, proposal)
		return peer, err == nil
	}))
}

func (a admission) sameBuild(tx *stm.Tx, id ID) bool {
	last, current := a.group.announced(tx, id)
	return current && last.build == a.build
}

// uniform reports whether all members have announced this one's build.
func (a admission) uniform(tx *stm.Tx) bool {
	members := a.group.orderer.members(tx)
	return members != nil && !slices.ContainsFunc(members, func(m Member) bool { return !a.sameBuild(tx, m.ID) })
}
