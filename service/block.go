package service

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/keyring"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/inflight"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/service/internal/wire"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/sync/gate"
)

// blockOrderer orders requests with a protocol that decides one payload per height. A request
// becomes an item, which its replica sends to all voters and answers once it has applied it.
type blockOrderer struct {
	*group
	replica    *host.Replica // made once the genesis is known
	pending    *itemPool
	flights    inflight.Tracker // belongs to the host's application task
	membership *stm.Var[membership]
	clockOffer *stm.Var[clockItem] // this member's last
	backingUp  *gate.Semaphore
	changing   *gate.Semaphore // held by the request that sets intent
	intent     *stm.Var[*intent]
	returning  *stm.Var[bool] // see awaitReturn

	// These belong to the applier.
	cluster     chain.Hash // in signatures
	results     chain.Hash // of all outcomes so far, which shows a machine that is not deterministic
	seeded      bool       // the machine has the genesis state
	undecodable error      // of the last command that was rejected for that reason
	rejectedAt  uint64     // its height
}

func newBlockOrderer(g *group) *blockOrderer {
	return &blockOrderer{
		group: g, pending: newItemPool(g.throttle.offered), membership: stm.NewVar(membership{}).Label("service members"),
		clockOffer: stm.NewVar(clockItem{}),
		backingUp:  gate.NewSemaphore(1), changing: gate.NewSemaphore(1), intent: stm.NewVar[*intent](nil), returning: stm.NewVar(false),
	}
}

func (o *blockOrderer) open(ctx context.Context, id *identity, backup io.Reader) error {
	if o.key().IsZero() || IDOf(o.key().Public()) != o.self {
		return fmt.Errorf("%w: %s signs, so NodeConfig.Key must be the key of %s", ErrConfig, o.protocol, o.self)
	}
	for _, a := range o.configured {
		if _, err := publicKeyOf(a.id); err != nil {
			return fmt.Errorf("%w: Peers: %w", ErrConfig, err)
		}
	}
	if backup != nil {
		if err := o.importSeed(ctx, id, backup); err != nil {
			return err
		}
	}
	if len(id.Genesis.Founders) == 0 {
		return nil
	}
	return o.prepareHost(ctx, id.Genesis, id.VoteFrom)
}

func (o *blockOrderer) prepareHost(ctx context.Context, first genesis, voteFrom uint64) (err error) {
	set(ctx, o.returning, voteFrom > 0)
	digest := first.digest()
	o.cluster = chain.HashOf(slices.Concat(o.digest[:], digest[:]))
	if o.applier.index == 0 {
		set(ctx, o.membership, firstMembership(first))
	} else if err := o.loadExtra(ctx); err != nil {
		return err
	}
	var app consensus.App = blockApp{o}
	if o.applier.durable != nil {
		app = durableBlockApp{blockApp{o}}
	}
	repeatable := o.repeatable(ctx)
	domain := sign.Domain{Kind: "service consensus", Version: 1, Genesis: o.cluster}
	o.replica, err = o.newHost(ctx, host.Config{
		Cluster: o.cluster, Members: validators(first.Founders), App: app, Store: o.quota.guarded(keyspace{o.config.Node.Store(), "service/" + o.config.Group + "/host/"}),
		Sign: func(content []byte) []byte { return domain.Sign(o.key(), content) }, Verify: verifier(domain),
		Keys: keyring.New(o.key(), func(id consensus.ID) (sign.PublicKey, error) { return publicKeyOf(ID(id)) }),
		Work: o.pending.hasWork, Empty: -1, Limits: host.Limits{BodyBytes: payloadBytesMax + host.EnvelopeBytes},
		SnapshotTrust: o.snapshotTrust, VoteFrom: voteFrom,
		// Until format 2 a member may be rolled back to a release that needs the periodic snapshots.
		SnapshotOnDemand: func(tx *stm.Tx) bool { return repeatable && o.applier.active.Get(tx).sparse() },
	})
	return err
}

// repeatable reports whether the machine's views can be sent without a copy.
func (o *blockOrderer) repeatable(ctx context.Context) bool {
	if s := o.applier.state; s.managed || o.applier.durable == nil {
		return s.repeatable
	}
	var repeatable bool
	o.applier.state.tryView(ctx, func(view View) { repeatable = stateView{View: view}.Repeatable() })
	return repeatable
}

// leave has the last decisions written, so that the machine has them again after a restart.
func (o *blockOrderer) leave(ctx context.Context) {
	ctx, cancel := env.WithTimeout(ctx, o.config.Timeout)
	defer cancel()
	_ = newBatchWriter(o.store).flush(ctx, store.Durable) // the others have them too
}

func (o *blockOrderer) run(ctx context.Context) error {
	if o.replica == nil {
		first, err := o.fetchGenesis(ctx)
		if err != nil {
			return err
		}
		voteFrom, err := o.fetchVoteFrom(ctx)
		if err != nil {
			return err
		}
		if err := o.changeIdentity(ctx, func(id *identity) { id.Genesis, id.VoteFrom = first, voteFrom }); err != nil {
			return err
		}
		if err := o.prepareHost(ctx, first, voteFrom); err != nil {
			return fromHost(err)
		}
	}
	others := func(tx *stm.Tx) []ID {
		return slices.DeleteFunc(idsOf(votersOf(o.members(tx))), func(id ID) bool { return id == o.self })
	}
	err := o.runHost(ctx, o.replica, "offers", func(ctx context.Context) error {
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			s.Go("approvals", o.keepApproval)
			s.Go("return", o.awaitReturn)
			s.Go("former type", o.forgetFormerType)
			return forEach(ctx, others, o.offerTo)
		})
	})
	if errors.Is(err, host.ErrDiverged) && o.undecodable != nil {
		return fmt.Errorf("%w, after this rejection: %w", err, o.undecodable)
	}
	return err
}

func (o *blockOrderer) order(ctx context.Context, request wire.Request) (response wire.Response, err error) {
	switch request.Op {
	case wire.Propose:
		response.Body, err = o.propose(ctx, request, func(clock clockItem, body []byte) ([]byte, error) {
			return o.decideAfter(ctx, clock, o.ownItem(ctx, batchItem, body))
		})
	case wire.Forecast:
		err = o.throttle.answer(ctx, request)
	case wire.Barrier:
		_, err = o.decide(ctx, barrierItem, o.barrierBody(ctx))
	case wire.Change:
		err = o.change(ctx, request)
	case wire.Offer:
		err = o.receive(ctx, ID(request.Name), request.Body)
	case wire.Genesis:
		response.Index = peek(ctx, func(tx *stm.Tx) uint64 { return o.learnerHeight(tx, ID(request.Name)) })
		response.Body, err = json.Marshal(o.identity.Load(ctx).Genesis)
	case wire.Seed:
		response.Body, err = o.store.Get(append([]byte{seedSection}, request.Body...))
	case wire.Transfer:
		err = fmt.Errorf("%w: %s chooses its proposers itself", ErrInvalid, o.protocol)
	default:
		err = fmt.Errorf("%w: %s has no request of kind %d", ErrInvalid, o.protocol, request.Op)
	}
	return response, err
}
