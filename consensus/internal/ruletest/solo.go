package ruletest

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/canon"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/wire"
	"github.com/synodkit/synod/consensus/keyring"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/consensus/rule/tabletest"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// Solo is one real replica of a host.Family, whose peers the test plays. Its application has no work,
// and accepts every payload but "invalid". Each action returns once the replica is at rest.
type Solo struct {
	Blamed []error // by the replica, so far

	replica *host.Replica
	served  *stm.Var[[][]byte] // bodies that the replica has not missed yet
	do      func(func(context.Context) error)
}

const soloSignature = "signed"

// Epoch returns the first epoch of members with these weights, as one of them sees it.
func Epoch(self int, weights ...consensus.Weight) host.Epoch {
	var members []consensus.Member
	for i, w := range weights {
		members = append(members, consensus.Member{ID: assure.ID(i), Weight: w})
	}
	set, err := consensus.NewSet(members...)
	if err != nil {
		panic(err)
	}
	seed := chain.HashOf(append(make([]byte, 32+8+7), 1)) // the zero cluster, epoch 0, height 1
	return host.Epoch{First: 1, Members: set, Seed: seed, Self: rule.Peer(self), Keys: assure.Keys(self)}
}

// Config returns the configuration of e.Self, with a timeout of one second and a constant signature.
func Config(e host.Epoch) host.Config {
	return host.Config{
		Members: e.Members.Members(), Self: assure.ID(int(e.Self)), Keys: e.Keys, App: plainApp{}, Store: store.NewMemory(),
		Sign: func([]byte) []byte { return []byte(soloSignature) },
		Verify: func(claims []consensus.Claim) (bad []int) {
			for i, c := range claims {
				if string(c.Signature) != soloSignature {
					bad = append(bad, i)
				}
			}
			return bad
		},
	}
}

// Replace injects a bug: the rule takes the place of the one of its name.
func Replace[P any](f host.Family[P], r rule.Rule[P]) host.Family[P] {
	table := f.Table
	f.Table = func(e host.Epoch) rule.Table[P] { return tabletest.Replace(table(e), r) }
	return f
}

// RunSolo starts a replica in the simulator, and plays a script.
func RunSolo(p host.Protocol, c host.Config, script func(*Solo)) (err error) {
	s := &Solo{served: stm.NewVar[[][]byte](nil)}
	c.Work, c.Empty = func(*stm.Tx) bool { return false }, -1
	c.Blame = func(_ context.Context, _ string, violation error) { s.Blamed = append(s.Blamed, violation) }
	if s.replica, err = p.New(c); err != nil {
		return err
	}
	return sim.Run(0, func(ctx context.Context) error {
		return registry.Run(ctx, func(ctx context.Context, scope *registry.Scope) error {
			err := scope.Daemon(ctx, "replica", func(ctx context.Context, ready func()) error { ready(); return s.replica.Run(ctx) })
			err = cmp.Or(err, scope.Daemon(ctx, "bodies", func(ctx context.Context, ready func()) error { ready(); return s.serve(ctx) }))
			s.do = func(f func(context.Context) error) { err = cmp.Or(err, f(ctx), env.Sleep(ctx, time.Microsecond)) }
			script(s)
			return err
		})
	}).Err
}

// Fact returns a signed fact of the first epoch. pool is an index into Family.Facts.
func Fact[S, V comparable](pool, author int, slot S, v V) []byte {
	pools := make([]wire.Pool, pool+1)
	pools[pool] = wire.Pool{Slot: wire.CodecOf[S](canon.For[S]()), Value: wire.CodecOf[V](canon.For[V]())}
	return wire.NewStandard(chain.Hash{}, "", pools).EncodeFact(wire.Fact{Pool: pool, Author: author, Slot: slot, Value: v, Signature: []byte(soloSignature)})
}

// Body returns an encoded body.
func Body(height uint64, parent chain.Hash, payload string) []byte {
	return wire.NewStandard(chain.Hash{}, "", nil).EncodeBody(wire.Body{Height: height, Parent: parent, Payload: []byte(payload)})
}

// Receive passes facts from a peer.
func (s *Solo) Receive(peer string, facts ...[]byte) {
	for _, f := range facts {
		s.update(func(tx *stm.Tx) error { return s.replica.Receive(tx, peer, f) })
	}
}

// Push passes a fact together with its body.
func (s *Solo) Push(fact, body []byte) {
	s.update(func(tx *stm.Tx) error { return s.replica.Receive(tx, "peer", fact, body) })
}

// Serve passes a body as soon as the replica misses it, which may be during a later action.
func (s *Solo) Serve(body []byte) {
	s.update(func(tx *stm.Tx) error {
		s.served.Set(tx, append(slices.Clip(s.served.Get(tx)), body))
		return nil
	})
}

func (s *Solo) serve(ctx context.Context) (err error) {
	for err == nil {
		err = stm.Do(ctx, func(tx *stm.Tx) error {
			bodies := s.served.Get(tx)
			i := slices.IndexFunc(bodies, func(body []byte) bool { return slices.Contains(s.replica.Missing(tx), chain.HashOf(body)) })
			tx.Check(i >= 0)
			s.served.Set(tx, slices.Concat(bodies[:i], bodies[i+1:]))
			return s.replica.ReceiveBody(tx, "", bodies[i])
		})
	}
	return err
}

// Offer passes a body, and reports whether the replica was missing it.
func (s *Solo) Offer(body []byte) bool {
	missing := slices.Contains(query(s, s.replica.Missing), chain.HashOf(body))
	s.update(func(tx *stm.Tx) error { return s.replica.ReceiveBody(tx, "", body) })
	return missing
}

// Learn passes a decision of the first epoch. Its facts are results of [Fact] with the types S and V.
func Learn[S, V comparable](s *Solo, height uint64, body, proof []byte, facts ...[]byte) {
	pool := wire.Pool{Slot: wire.CodecOf[S](canon.For[S]()), Value: wire.CodecOf[V](canon.For[V]())}
	format := wire.NewStandard(chain.Hash{}, "", slices.Repeat([]wire.Pool{pool}, 8))
	d := wire.Decision{Height: height, Proof: proof, Bodies: [][]byte{body}}
	for _, raw := range facts {
		f, err := format.DecodeFact(raw)
		if err != nil {
			panic(err)
		}
		d.Facts = append(d.Facts, f)
	}
	raw := format.EncodeDecision(d)
	s.update(func(tx *stm.Tx) error { return s.replica.ReceiveDecision(tx, "peer", raw) })
}

// Wait lets time pass.
func (s *Solo) Wait(d time.Duration) {
	s.do(func(ctx context.Context) error { return env.Sleep(ctx, d) })
}

// Relays reports whether the replica has said or admitted a fact, and still offers it to its peers.
func (s *Solo) Relays(fact []byte) bool {
	return slices.ContainsFunc(query(s, s.replica.Current), func(f host.Signed) bool { return bytes.Equal(f.Raw, fact) })
}

// Status returns the replica's status.
func (s *Solo) Status() host.Status { return query(s, s.replica.Status) }

func (s *Solo) update(f func(*stm.Tx) error) {
	s.do(func(ctx context.Context) error { return stm.Do(ctx, f) })
}

func query[T any](s *Solo, f func(*stm.Tx) T) (result T) {
	s.do(func(ctx context.Context) (err error) { result, err = stm.Query(ctx, f); return err })
	return result
}

// RealKeys returns the keyring of a simulated node, among so many.
func RealKeys(node, nodes int) host.Keys {
	public := map[consensus.ID]sign.PublicKey{}
	for i := range nodes {
		public[assure.ID(i)] = sign.KeyFromSeed([32]byte{byte(i)}).Public()
	}
	return keyring.New(sign.KeyFromSeed([32]byte{byte(node)}), func(id consensus.ID) (sign.PublicKey, error) { return public[id], nil })
}

// plainApp has no state. Tests end before its first snapshot.
type plainApp struct{ consensus.App }

func (plainApp) Prepare(context.Context, uint64, int) ([]byte, error)     { return nil, nil }
func (plainApp) PrepareOn(context.Context, [][]byte, int) ([]byte, error) { return nil, nil }

func (a plainApp) Validate(ctx context.Context, _ uint64, payload []byte) error {
	return a.ValidateOn(ctx, nil, payload)
}

func (plainApp) ValidateOn(_ context.Context, _ [][]byte, payload []byte) error {
	if string(payload) == "invalid" {
		return errors.New("the payload is marked as invalid")
	}
	return nil
}

func (plainApp) Apply(context.Context, consensus.Decided) (consensus.Outcome, error) {
	return consensus.Outcome{}, nil
}
