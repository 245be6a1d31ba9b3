package kvledger_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/cbor"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/kvledgertest"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

func beating(seconds int64) kvledger.App[op] {
	app := corrected(bank(scripts{
		"seat":  func(c *kvledger.Context) error { return c.SetWeight(c.Sender, 1) },
		"leave": func(c *kvledger.Context) error { return c.SetWeight(c.Sender, 0) },
	}))
	app.Heartbeat = seconds
	return app
}

func silenceOf(s kvledger.State, validator int) time.Duration {
	return view(s, func(c *kvledger.Context) time.Duration { return c.Time.Sub(c.LastSeen(key(validator).Public())) })
}

// heartbeatOf encodes a heartbeat without the code under test.
func heartbeatOf(g chain.Genesis, validator int, height uint64, seconds int64) []byte {
	public := key(validator).Public()
	b := cbor.AppendBytes(cbor.AppendArray(nil, 4), public[:])
	b = cbor.AppendInt(cbor.AppendUint(b, height), g.Start.Unix()+seconds)
	return cbor.AppendBytes(b, sign.Domain{Kind: "kvledger/heartbeat", Version: 1, Genesis: g.Hash()}.Sign(key(validator), b))
}

func TestWhichHeartbeatsCount(t *testing.T) {
	ch := kvledgertest.New(t, beating(10), kvledger.Genesis{})
	g := ch.Genesis()
	for range 39 {
		ch.Advance(time.Second)
	}
	require.Empty(t, must(ch.Submit(heartbeatOf(g, 0, 39, 39))))
	forged := heartbeatOf(g, 1, 40, 40)
	forged[len(forged)-10] ^= 1
	for cause, raw := range map[string][]byte{
		"the next is due":          heartbeatOf(g, 0, 40, 40),
		"no validator":             heartbeatOf(g, 5, 40, 40),
		"stale":                    heartbeatOf(g, 1, 20, 20),
		"early: it names block 40": heartbeatOf(g, 1, 40, 50),
		"early: it names block 99": heartbeatOf(g, 1, 99, 40),
		"has not signed":           forged,
	} {
		_, err := ch.Submit(raw)
		require.ErrorContains(t, err, cause)
	}
	must(ch.Send(key(5), run("seat")))
	require.Equal(t, time.Second, silenceOf(ch.State(), 0))
	require.Equal(t, 41*time.Second, silenceOf(ch.State(), 1))
	require.Zero(t, silenceOf(ch.State(), 5))

	off := beating(10).Next()
	off.UpgradeAt = 42
	off.Heartbeat = 0
	kvledgertest.Restart(ch, off).Advance(time.Second)
	ch.View(func(c *kvledger.Context) { require.Zero(t, c.LastSeen(key(0).Public())) })
	_, err := ch.Submit(heartbeatOf(g, 1, 42, 42))
	require.ErrorContains(t, err, "takes no heartbeats")
}

func TestHeartbeatMayOvertakeItsBlock(t *testing.T) {
	b := openBare(beating(10), funded(1), store.NewMemory())
	early := heartbeatOf(b.Genesis, 0, 1, 60)
	pending := must(b.Ledger.Check(b.Initial, must(b.Ledger.Parse(early))))
	_, err := b.Ledger.Check(pending, must(b.Ledger.Parse(heartbeatOf(b.Genesis, 0, 2, 120))))
	require.ErrorContains(t, err, "early", "a mempool holds only one")
	first := b.propose(b.Initial, 60, early)
	require.Empty(t, must(b.Ledger.Transactions(first)))
	second := b.propose(must(b.Ledger.Apply(b.Initial, first)), 120, early, early)
	require.Len(t, must(b.Ledger.Transactions(second)), 1)
}

// awaitHeartbeats returns once the chain has a new heartbeat of each node.
func (n *network) awaitHeartbeats() {
	since := view(n.state(0), func(c *kvledger.Context) time.Time { return c.Time })
	for _, i := range n.All() {
		n.Await(0, "a heartbeat", func(tx *stm.Tx, r *replica) bool {
			return view(r.Selection(tx).State, func(c *kvledger.Context) bool { return c.LastSeen(key(i).Public()).After(since) })
		})
	}
}

// Under a stable leader, the others' heartbeats must pass two full mempools.
func TestFeesDoNotCrowdOutHeartbeats(t *testing.T) {
	app := beating(2)
	simulate(t, "raft", 3, app, func(n *network) {
		n.BeforeStart = func(i int, cfg *config) {
			n.configure(i, cfg)
			cfg.Mempool.CountMax = 12
			cfg.BodyBytesMax = 400
		}
		n.Start(n.All()...)
		n.Reach(1, n.All()...)
		var nonces [3]uint64
		for range 100 {
			for i := range nonces {
				e := kvledger.Envelope{Genesis: n.Genesis.Hash(), Key: key(i), Nonce: nonces[i], Fee: 100}
				if _, err := n.Node(i).Pool().Submit(n.Ctx, must(app.Sign(e, pay(3, 1)))); err == nil {
					nonces[i]++
				}
			}
			n.Sleep(200 * time.Millisecond)
		}
		for i, sent := range nonces {
			require.Less(n, sent, uint64(60), "the mempool was full")
			require.Less(n, silenceOf(n.state(0), i), 8*time.Second, i)
		}
	})
}

func TestNodesSendHeartbeats(t *testing.T) {
	eachProtocol(t, func(t *testing.T, e catalog.Entry) {
		simulate(t, e.Name, 4, beating(3), func(n *network) {
			n.Start(n.All()...)
			n.Reach(1, n.All()...)
			n.awaitHeartbeats()
			n.Unblamed(n.All()...)
		})
	})
}

// pickySigner refuses the first request for a heartbeat.
type pickySigner struct{ heartbeats int }

func (s *pickySigner) Sign(_ context.Context, d sign.Domain, content []byte) (sign.Signature, error) {
	if d.Kind == "kvledger/heartbeat" {
		s.heartbeats++
		if s.heartbeats == 1 {
			return nil, errors.New("not this kind")
		}
	}
	return d.Sign(key(0), content), nil
}

func TestHeartbeatsOfAnExternalSigner(t *testing.T) {
	simulate(t, "tendermint", 1, beating(5), func(n *network) {
		signer := new(pickySigner)
		n.At[0].Key = sign.ExternalKey(key(0).Public(), signer)
		n.Start(0)
		n.Sleep(time.Minute)
		require.ErrorContains(n, n.At[0].Warned(), "cannot make a heartbeat")
		require.LessOrEqual(n, silenceOf(n.state(0), 0), 7*time.Second)
		require.LessOrEqual(n, signer.heartbeats, 60/5)
	})
}

func TestSeatIsMissingUntilItIsInEffectAgain(t *testing.T) {
	for _, heartbeat := range []int64{0, 10} {
		app := beating(heartbeat)
		ch := kvledgertest.New(t, app, kvledger.Genesis{EpochSlots: 10})
		seats := openBare(app, funded(1), store.NewMemory()).Ledger.(node.SeatingLedger[kvledger.State])
		expect := func(validator int, want string) {
			t.Helper()
			cause := seats.MissingSeat(ch.State(), key(validator).Public())
			if want == "" || heartbeat == 0 {
				require.Empty(t, cause)
			} else {
				require.Contains(t, cause, want)
			}
		}
		expect(3, "")
		expect(5, "") // it has never had a seat
		must(ch.Send(key(3), run("leave")))
		expect(3, "was jailed")
		ch.Advance(10 * time.Second)
		must(ch.Send(key(3), run("seat")))
		expect(3, "is elected") // it lacks the seat of the next epoch
		ch.Advance(10 * time.Second)
		expect(3, "is elected")
		ch.Advance(10 * time.Second)
		expect(3, "")
	}
}

func TestOnlyAHeartbeatThatTheNextBlockCanHoldIsAwaited(t *testing.T) {
	app := beating(10)
	ch := kvledgertest.New(t, app, kvledger.Genesis{})
	l := openBare(app, funded(1), store.NewMemory()).Ledger
	seats := l.(node.SeatingLedger[kvledger.State])
	before := ch.State()
	ch.Advance(10 * time.Second)
	raw := must(l.(ledger.Heartbeating[kvledger.State]).Heartbeat(t.Context(), ch.State(), key(0)))
	require.True(t, seats.AwaitsHeartbeat(ch.State(), raw))
	require.False(t, seats.AwaitsHeartbeat(before, raw), "it is early")
	require.False(t, seats.AwaitsHeartbeat(ch.State(), must(app.Sign(kvledger.Envelope{Key: key(0)}, run("seat")))))
}

func TestNodeWarnsOfItsLostSeat(t *testing.T) {
	simulate(t, "tendermint", 4, beating(3), func(n *network) {
		await := func(i int, unseated bool) {
			n.Await(i, "the state of its seat", func(tx *stm.Tx, r *replica) bool {
				_, warns := r.Health().Get(tx, health.Unseated)
				return warns == unseated && r.Health().Ready(tx) == nil
			})
		}
		n.Start(n.All()...)
		n.Reach(1, n.All()...)
		n.send(3, run("leave"))
		await(3, true)
		await(0, false)
		n.Stop(3)
		n.Start(3)
		await(3, true)
		n.send(3, run("seat"))
		await(3, false)
	})
}
