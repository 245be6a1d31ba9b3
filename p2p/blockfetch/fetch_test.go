package blockfetch

import (
	"context"
	"errors"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

func TestLinkAveragesRecentAnswers(t *testing.T) {
	now := time.Unix(1, 0)
	l := link{}.measured(now, 40*ms, 32<<10, time.Second)
	require.Equal(t, link{answer: 40 * ms, rate: 32 << 10, at: now}, l)
	now = now.Add(time.Minute)
	l = l.measured(now, 20*ms, 32<<10-1, ms)
	require.Equal(t, link{answer: 30 * ms, rate: 32 << 10, at: now}, l, "a few bytes tell no rate")
	l = l.measured(now, 10*ms, 48<<10, 500*ms)
	require.Equal(t, link{answer: 20 * ms, rate: 64 << 10, at: now}, l)
	now = now.Add(time.Minute + 1)
	l = l.measured(now, 0, 32<<10, 0)
	require.Equal(t, link{answer: 1, rate: 32 << 10 * 1000, at: now}, l, "the old is forgotten, and an instant answer counts")
}

// The peer declines once. Then it takes a second for the first body, and two more for the second.
// Then it declines again.
func TestSessionRemembersHowItsPeerAnswered(t *testing.T) {
	all := blocksOf(0, make([]byte, 10), make([]byte, 99_990))
	requests := 0
	src := sourceFunc(func(ctx context.Context, yield func(chain.Block, error) bool) {
		requests++
		if requests == 2 && yield(all[0], env.Sleep(ctx, time.Second)) {
			yield(all[1], nil)
		}
	})
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		n, score := newNode(), 0.0
		cfg := n.config()
		cfg.RetryEvery = time.Minute
		cfg.Score = func(*stm.Tx, p2p.PeerID) float64 { return score }
		cfg.Deliver = func(ctx context.Context, b chain.Block) error {
			return errors.Join(env.Sleep(ctx, time.Second), n.deliver(ctx, b))
		}
		c, start := client(cfg), env.Now(ctx)
		stm.Commit(ctx, func(tx *stm.Tx) { c.account.Set(tx, Account{Brought: 1}) })
		_, err := fetching(ctx, c, func(ctx context.Context) error {
			require.NoError(t, errors.Join(n.offer(ctx, "0", fragment(all)), env.Sleep(ctx, time.Second)))
			session := c.sessions.Load(ctx)[0]
			at := session.at.Load(ctx)
			require.Equal(t, start, session.opened)
			require.WithinDuration(t, start, at.last.declinedAt, 10*ms)
			require.Equal(t, rest{all[1].Header.Tip(), at.last.declinedAt.Add(time.Minute), Declined}, at.rest)

			score = -5
			require.NoError(t, errors.Join(n.selected(ctx, 2), env.Sleep(ctx, time.Second)))
			at = session.at.Load(ctx)
			require.Equal(t, lastAnswer{delivered: true}, at.last)
			require.InEpsilon(t, 1, at.link.answer.Seconds(), 0.1)
			require.InEpsilon(t, 50_000, at.link.rate, 0.1)
			require.Equal(t, 0.25, at.link.doubt)
			require.Equal(t, Account{Brought: 100_001}, c.account.Load(ctx))

			require.NoError(t, errors.Join(n.offer(ctx, "0", fragment(extended(all, 1, 0, 0))), env.Sleep(ctx, time.Second)))
			require.False(t, session.at.Load(ctx).last.delivered)
			return nil
		}, serving(src))
		return err
	}).Err)
}

func TestOrdersKeepARestAndAddUpHedges(t *testing.T) {
	one := extended(nil, 1, 7, 0)
	follow := func(tx *stm.Tx, c *Client) string {
		d := decision{c: c}
		d.decide(tx)
		c.tell(tx, d.order)
		return reasons(tx, c)
	}
	two := extended(nil, 2, 0, 0)
	spared := among(peerState{has: two[:1], answer: time.Second}, peerState{rtt: ms}, peerState{has: two, owes: two[1:]})
	require.Contains(t, spared.query(t, follow), "0: is slow (250ms)")

	late := situation{account: Account{Brought: 5, Again: 1}, peers: []peerState{{owes: one, asked: time.Minute}, {has: one, rests: Spared}}}
	var sum Account
	var kept Reason
	late.query(t, func(tx *stm.Tx, c *Client) string {
		text := follow(tx, c)
		sum, kept = c.Account(tx), c.sessions.Get(tx)[1].at.Get(tx).rest.why
		return text
	})
	require.Equal(t, Account{Brought: 5, Again: 8}, sum)
	require.Equal(t, Spared, kept, "or the peer would be spared again for the same tip")
}

// The best chain is longer than that of the peer that is asked, which is longer than the request.
func TestRequestNamesItsRangeAndItsPeersChain(t *testing.T) {
	all := extended(nil, 5, 0, 0)
	s := among(peerState{has: all[:4], rtt: ms}, peerState{has: all})
	s.set = func(c *Config) { c.RangeMax = 3 }
	var restsOn chain.Tip
	require.Contains(t, s.query(t, func(tx *stm.Tx, c *Client) string {
		d := decision{c: c}
		d.decide(tx)
		c.tell(tx, d.order)
		restsOn = d.ask.tip
		return c.Peers(tx)[0].String()
	}), "0: asked for #1 to #3")
	require.Equal(t, all[3].Header.Tip(), restsOn)
}

func TestSessionLeavesWithoutOthersOfItsPeer(t *testing.T) {
	var before, after []*fetch
	among(peerState{}, peerState{}, peerState{}).query(t, func(tx *stm.Tx, c *Client) string {
		before = c.sessions.Get(tx)
		peerState{}.enter(tx, c, "0")
		c.leave(tx, before[0])
		after = c.sessions.Get(tx)
		return ""
	})
	require.Len(t, after, 3)
	require.NotSame(t, before[0], after[0])
	require.Equal(t, before[1:], after[1:], "a list that was read does not change")
}

func TestHowFetchEnds(t *testing.T) {
	all := blocks(2, 0)
	var v *p2p.Violation
	run := func(set func(*Config)) (ended, served error) {
		require.NoError(t, sim.Run(1, func(ctx context.Context) error {
			n := newNode()
			cfg := n.config()
			set(&cfg)
			results, err := fetching(ctx, client(cfg), func(ctx context.Context) error {
				return errors.Join(n.offer(ctx, "0", fragment(all)), env.Sleep(ctx, time.Minute))
			}, func(ctx context.Context, c p2p.Conn) error {
				served = Serve(ctx, c, source(all))
				return served
			})
			ended = results[0]
			return err
		}).Err)
		return ended, served
	}
	ended, served := run(func(c *Config) { c.Deliver = func(context.Context, chain.Block) error { return io.ErrShortWrite } })
	require.ErrorIs(t, ended, io.ErrShortWrite)
	require.NotErrorAs(t, ended, &v, "a failure of Deliver is not the peer's fault")
	require.NotErrorIs(t, served, errEnough, "the peer learns of the end")

	ended, _ = run(func(c *Config) { c.Invalid = func(*stm.Tx, chain.Hash) error { return errInvalid } })
	require.ErrorIs(t, ended, p2p.ErrUnproven, "our own ledger may be wrong")
}

func TestRunEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	require.ErrorIs(t, client(newNode().config()).Run(ctx), context.Canceled)
}

func TestConfigDefaultsAndLowestValues(t *testing.T) {
	cfg := newNode().config()
	require.Equal(t, time.Second, client(cfg).cfg.RetryEvery)
	cfg.RangeMax, cfg.BytesMax, cfg.BulkPeers, cfg.PatienceMax = 1, 1, 1, 100*ms
	_, err := NewClient(cfg)
	require.NoError(t, err)
	cfg.PatienceMax--
	_, err = NewClient(cfg)
	require.ErrorContains(t, err, "PatienceMax")

	one := extended(nil, 1, 0, 0)
	unknown := among(peerState{owes: one, asked: 100 * ms}, peerState{has: one})
	unknown.set = func(c *Config) { c.RTT, c.Score, c.Essential = nil, nil, nil }
	require.Equal(t, "wait 200ms", unknown.query(t, decided))
}
