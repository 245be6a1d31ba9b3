package kvledger_test

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/stm"
)

// congested is a bank whose blocks hold 25 transactions of the script "work". It counts the calls of Charge.
func congested(bySender bool, charges *int) kvledger.App[op] {
	app := bank(scripts{
		"work": func(c *kvledger.Context) error {
			for { // until the budget ends
				c.Nonce(c.Sender)
			}
		},
		"rob": func(c *kvledger.Context) error { balances.Set(c, key(1).Public(), 0); return nil },
	})
	app.Rules = 1
	app.Tables = []kvledger.Queryable{balances}
	app.Budget = 200
	app.ChargeBySender = bySender
	app.Charge = func(c *kvledger.Context) error {
		*charges++
		return debit(c, c.Fee)
	}
	return app
}

// offer gives node 0 a transaction as a peer would.
func (n *network) offer(e kvledger.Envelope, x op) chain.Hash { return n.offerAt(0, e, x) }

func (n *network) offerAt(i int, e kvledger.Envelope, x op) chain.Hash {
	e.Genesis = n.Genesis.Hash()
	raw := must(n.releases[0].Sign(e, x))
	n.Must(n.Node(i).Pool().Offer(n.Ctx, raw))
	return chain.HashOf(raw)
}

func (n *network) backlog(senders int) {
	for i := range senders {
		n.offer(kvledger.Envelope{Key: key(100 + i), Expires: math.MaxInt64}, run("work"))
	}
}

func (n *network) pooled(id chain.Hash) mempool.Status {
	pool := n.Node(0).Pool()
	return nodetest.Query(n, func(tx *stm.Tx) mempool.Status { return pool.Status(tx, id) })
}

func (n *network) pending() int { return nodetest.Query(n, n.Node(0).Pool().Snapshot).Len }

func TestPayingTransactionOvertakesFreeOnes(t *testing.T) {
	for _, protocol := range []string{"tendermint", "leaderschedule", "jolteon", "mysticeti"} {
		if !long.Runs(protocol, "tendermint") {
			continue
		}
		simulate(t, protocol, 4, congested(true, new(int)), func(n *network) {
			n.Start(n.All()...)
			n.Reach(2, 0)
			free := uint64(long.N(500, 2000))
			for nonce := range free {
				n.offer(kvledger.Envelope{Key: key(1), Nonce: nonce}, run("work"))
			}
			n.offer(kvledger.Envelope{Key: key(1), Nonce: free, Fee: funds}, run("work"))
			n.Sleep(2 * time.Second)
			id := n.offer(kvledger.Envelope{Key: key(2), Fee: 1}, run("work"))
			n.Reach(n.Height(0)+5, 0)
			require.Equal(n, mempool.Included, n.pooled(id).Stage)
			require.Positive(n, n.pending())
		})
	}
}

func TestSmallBudgetNeedsSmallFee(t *testing.T) {
	simulate(t, "tendermint", 1, congested(false, new(int)), func(n *network) {
		n.Start(0)
		n.Reach(0, 0)
		for nonce := range uint64(200) {
			n.offer(kvledger.Envelope{Key: key(1), Nonce: nonce, Fee: 11}, run("work"))
		}
		id := n.offer(kvledger.Envelope{Key: key(2), Fee: 3, Budget: 20}, pay(3, 1))
		n.Reach(3, 0)
		require.Equal(n, mempool.Included, n.pooled(id).Stage)
	})
}

func TestReplacementChecksOneSender(t *testing.T) {
	charges := 0
	simulate(t, "tendermint", 4, congested(false, &charges), func(n *network) {
		n.Start(0) // alone, it makes no block
		n.Reach(0, 0)
		n.backlog(100)
		n.offer(kvledger.Envelope{Key: key(1), Fee: funds / 2}, run("work"))
		unpaid := n.offer(kvledger.Envelope{Key: key(1), Nonce: 1, Fee: 1}, run("work"))
		charges = 0
		n.offer(kvledger.Envelope{Key: key(1), Fee: funds}, run("work"))
		require.Less(n, charges, 10)
		require.ErrorContains(n, n.pooled(unpaid).Err, "insufficient funds")
		next := n.offer(kvledger.Envelope{Key: key(100), Nonce: 1}, run("work"))
		require.Equal(n, mempool.Pending, n.pooled(next).Stage, "other senders keep their pending nonces")
	})
}

func TestBlockChecksOnlyItsSenders(t *testing.T) {
	for _, backlog := range []int{200, 2000} {
		charges := 0
		simulate(t, "tendermint", 1, congested(true, &charges), func(n *network) {
			n.Start(0)
			n.Reach(0, 0)
			n.backlog(backlog)
			expiring := n.offer(kvledger.Envelope{Key: key(1), Expires: env.Now(n.Ctx).Unix() + 2}, run("work"))
			charges = 0
			n.Reach(5, 0)
			require.ErrorIs(n, n.pooled(expiring).Err, kvledger.ErrExpired)
			require.Less(n, charges, 2*5*25)
		})
	}
}

// Another sender empties an account whose transaction waits. Under ChargeBySender that breaks the promise.
func TestUnpaidTransactionLeavesThePool(t *testing.T) {
	for _, bySender := range []bool{false, true} {
		simulate(t, "tendermint", 1, congested(bySender, new(int)), func(n *network) {
			n.Start(0)
			n.Reach(0, 0)
			n.backlog(150)
			n.offer(kvledger.Envelope{Key: key(2), Fee: 9}, run("rob"))
			id := n.offer(kvledger.Envelope{Key: key(1), Fee: 1}, run("work"))
			n.Reach(3, 0)
			require.Equal(n, bySender, n.pooled(id).Stage == mempool.Pending)
			n.Reach(10, 0)
			require.ErrorContains(n, n.pooled(id).Err, "insufficient funds")
			require.Zero(n, n.pending())
		})
	}
}

func TestUpgradeEmptiesThePool(t *testing.T) {
	app := congested(true, new(int))
	next := app.Next()
	next.UpgradeAt = 3
	simulate(t, "tendermint", 1, app, func(n *network) {
		n.install(next, 0)
		n.Start(0)
		n.Reach(0, 0)
		n.install(app, 0) // for signing
		n.backlog(200)
		n.Reach(4, 0)
		require.Zero(n, n.pending())
	})
}

// The flood exceeds the lanes of all peers, and only a full node has the transaction that pays more.
func TestPayingTransactionPassesFullLanes(t *testing.T) {
	for name, c := range map[string]struct {
		protocol string
		flooded  []int
		fee      uint64
	}{
		"free at a sentry":  {"tendermint", []int{2}, 0},
		"cheap at a sentry": {"raft", []int{2}, 1},
		"cheap everywhere":  {"jolteon", []int{0, 1, 2}, 1},
	} {
		if !long.Runs(c.protocol, "tendermint") {
			continue
		}
		t.Run(name, func(t *testing.T) {
			simulate(t, c.protocol, 2, congested(true, new(int)), func(n *network) {
				const sentry, flood = 2, 800
				n.Add()
				n.install(n.releases[0], sentry)
				n.BeforeStart = func(i int, cfg *config) {
					n.configure(i, cfg)
					cfg.Mempool.RemoteMax = 100
				}
				n.Start(n.All()...)
				n.Reach(2, n.All()...)
				for _, i := range c.flooded {
					for nonce := range uint64(flood) {
						n.offerAt(i, kvledger.Envelope{Key: key(i), Nonce: nonce, Fee: c.fee}, run("work"))
					}
				}
				n.Sleep(2 * time.Second)
				id := n.offerAt(sentry, kvledger.Envelope{Key: key(3), Fee: 5}, run("work"))
				n.Sleep(5 * time.Second)
				require.Equal(n, mempool.Included, n.pooled(id).Stage)
				require.Positive(n, n.pending(), "the flood lasts")
				n.Unblamed(n.All()...)
			})
		})
	}
}

// Every node has the flood from its own clients, so peers learn that they need none of it from each other.
func TestPublicClientsCannotMuteEachOther(t *testing.T) {
	simulate(t, "tendermint", 4, congested(true, new(int)), func(n *network) {
		n.Start(0, 1) // too few to make a block
		n.Sleep(2 * time.Second)
		offer := func(sender int, who ...int) chain.Hash {
			raw := must(n.releases[0].Sign(kvledger.Envelope{Genesis: n.Genesis.Hash(), Key: key(sender)}, run("work")))
			for _, i := range who {
				n.Must(n.Node(i).Pool().Lane(node.PublicLane).Offer(n.Ctx, raw))
			}
			return chain.HashOf(raw)
		}
		for round := range 10 {
			for i := range 50 {
				offer(100+50*round+i, 0, 1)
			}
			id := offer(round, 1)
			n.Sleep(2500 * time.Millisecond)
			require.NotEqual(n, mempool.Unknown, n.pooled(id).Stage)
		}
	})
}
