package client_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/client"
	"github.com/synodkit/synod/store"
)

func one(to string) gift { return gift{To: to, Amount: 1} }

func TestSimulateAgreesWithSend(t *testing.T) {
	s := serve(t, giftApp(), "tendermint", home.Tuning{})
	ctx := t.Context()
	c := s.client(func(w http.ResponseWriter, r *http.Request, node http.Handler) {
		if r.URL.Path == "/simulate" {
			raw := must(io.ReadAll(r.Body))
			assert.True(t, bytes.HasSuffix(raw, make([]byte, 64)), "the node could submit a dry run")
			r.Body = io.NopCloser(bytes.NewReader(raw))
		}
		node.ServeHTTP(w, r)
	})
	large := gift{To: "../a\x00?", Amount: 1e16 + 1}
	run := must(client.Simulate(ctx, c, s.app, from(1), large))
	require.Equal(t, 11, run.Space)
	require.Zero(t, s.total(large.To))

	e := from(1)
	e.Budget = uint32(run.Work - 1)
	short, dryErr := client.Simulate(ctx, c, s.app, e, large)
	_, err := client.Send(ctx, c, s.app, e, large)
	require.ErrorIs(t, err, client.ErrRefused)
	require.ErrorContains(t, err, "nothing was sent, since a dry run has failed (over budget)")
	receipt, err := client.Send(ctx, s.client(withoutDryRun), s.app, e, large)
	require.Equal(t, kvledger.OverBudget, receipt.Failure)
	require.Equal(t, receipt, short.Receipt)
	require.Equal(t, &client.FailedError{Receipt: receipt}, err)
	require.Equal(t, err, dryErr)
	e.Budget++
	require.Equal(t, run.Receipt, must(client.Send(ctx, c, s.app, e, large)))

	e.Fee = feeMax + 1
	_, dryErr = client.Simulate(ctx, c, s.app, e, large)
	_, err = client.Send(ctx, c, s.app, e, large)
	require.ErrorIs(t, dryErr, client.ErrRefused)
	require.ErrorIs(t, err, client.ErrRefused)
	require.NotErrorIs(t, err, client.ErrPending)
	_, err = client.Send(ctx, c, s.app, kvledger.Envelope{Key: e.Key, Genesis: chain.Hash{1}}, large)
	require.ErrorContains(t, err, "the node has genesis")
	_, err = client.Send(ctx, c, s.app, kvledger.Envelope{Key: home.EncryptedKey(e.Key.Public(), "")}, large)
	require.ErrorContains(t, err, "external signer")
	require.Equal(t, large.Amount, s.total(large.To))
	require.EqualValues(t, 998, must(c.Balance(ctx, e.Key.Public())))

	_, _, err = client.Get(ctx, c, kvledger.Table[string, bool](received), large.To)
	require.ErrorContains(t, err, "another type")
	_, _, err = client.Get(ctx, s.client(func(w http.ResponseWriter, r *http.Request, _ http.Handler) { http.NotFound(w, r) }), received, "")
	require.Error(t, err, "a wrong URL is no empty account")
}

func TestConcurrentEqualPaymentsSurviveLossAndRestart(t *testing.T) {
	const payments = 24
	for _, protocol := range []string{"tendermint", "raft", "leaderschedule"} {
		t.Run(protocol, func(t *testing.T) {
			s := serve(t, giftsUnder(0), protocol, home.Tuning{Depth: 4})
			var posts atomic.Int32
			halfway := make(chan struct{})
			c := s.client(func(w http.ResponseWriter, r *http.Request, node http.Handler) {
				if r.URL.Path != "/tx" {
					node.ServeHTTP(w, r)
					return
				}
				switch n := posts.Add(1); {
				case n == payments/2:
					close(halfway)
				case n%7 == 1: // the reply is lost
					node.ServeHTTP(httptest.NewRecorder(), r)
					panic(http.ErrAbortHandler)
				case n%7 == 2: // it is accepted, and then dropped
					fmt.Fprint(w, "{}")
				default:
					node.ServeHTTP(w, r)
				}
			})
			var senders sync.WaitGroup
			var totals sync.Map
			for range payments {
				senders.Go(func() {
					receipt, err := client.Send(t.Context(), c, s.app, from(1), one("bob"))
					_, twice := totals.LoadOrStore(fmt.Sprint(receipt), true)
					assert.NoError(t, err)
					assert.False(t, twice, "two payments have one receipt")
				})
			}
			<-halfway
			s.stop()
			s.start()
			senders.Wait()
			require.EqualValues(t, payments, s.total("bob"))
		})
	}
}

func TestSendGoesOnAfterATimeout(t *testing.T) {
	s := serve(t, giftApp(), "tendermint", home.Tuning{})
	for _, delivered := range []bool{true, false} {
		name := fmt.Sprint(delivered)
		ctx, c := s.interrupted(delivered)
		e := from(1)
		_, err := client.Send(ctx, c, s.app, e, one(name))
		require.ErrorIs(t, err, client.ErrPending)
		require.ErrorIs(t, err, context.Canceled)
		e.Fee = 10
		must(client.Send(t.Context(), c, s.app, e, one(name)))
		require.EqualValues(t, 1, s.total(name))
		must(client.Send(t.Context(), c, s.app, e, one(name)))
		require.EqualValues(t, 2, s.total(name))
	}
}

func TestSendOnceSurvivesTheWallet(t *testing.T) {
	s := serve(t, giftsUnder(0), "tendermint", home.Tuning{})
	for _, delivered := range []bool{true, false} {
		for _, between := range []uint64{1, 10} { // an equal payment, or another, may take the nonce
			name := fmt.Sprint(delivered, between)
			journal := store.NewMemory()
			s.crash(journal, "a", delivered, from(1), one(name))
			other := must(client.SendOnce(t.Context(), s.client(nil), journal, "b", s.app, from(1), gift{To: name, Amount: between}))
			c := s.client(nil)
			var outcomes [2]client.Outcome
			var retries sync.WaitGroup
			for i := range outcomes {
				retries.Go(func() { outcomes[i] = must(client.SendOnce(t.Context(), c, journal, "a", s.app, from(1), one(name))) })
			}
			retries.Wait()
			require.Equal(t, outcomes[0], outcomes[1])
			require.NotEqual(t, other.ID, outcomes[0].ID)
			require.Equal(t, 1+between, s.total(name))
			_, err := client.SendOnce(t.Context(), c, journal, "a", s.app, from(1), one("somebody else"))
			require.ErrorContains(t, err, "with another key, transaction")
		}
	}
}

// A wallet that took the error for a refusal would refund a payment that has run.
func TestJournalledPaymentStaysOpenForAWalletThatHasChanged(t *testing.T) {
	s := serve(t, giftApp(), "tendermint", home.Tuning{})
	journal := store.NewMemory()
	s.crash(journal, "a", true, from(1), one("bob"))
	require.EqualValues(t, 1, s.total("bob"))

	type withMemo struct {
		To, Memo string
		Amount   uint64
	}
	next := kvledger.App[withMemo]{Name: "gifts", Rules: 1, Version: 1, Previous: s.app}
	next.Execute = func(*kvledger.Context, withMemo) error { return nil }
	_, err := client.SendOnce(t.Context(), s.client(nil), journal, "a", next, from(1), withMemo{To: "bob", Amount: 1})
	require.ErrorIs(t, err, client.ErrPending, "after an upgrade")
	relaunched := from(1)
	relaunched.Genesis = chain.Hash{1}
	_, err = client.SendOnce(t.Context(), s.client(nil), journal, "a", s.app, relaunched, one("bob"))
	require.ErrorIs(t, err, client.ErrPending, "after a relaunch")
	must(client.SendOnce(t.Context(), s.client(nil), journal, "a", s.app, from(1), one("bob")))
	require.EqualValues(t, 1, s.total("bob"))
}

func TestClientDoesNotWaitForAHeightOfAnEarlierChain(t *testing.T) {
	s := serve(t, giftApp(), "tendermint", home.Tuning{})
	c := s.client(func(w http.ResponseWriter, r *http.Request, node http.Handler) {
		if strings.HasPrefix(r.URL.Path, "/account/") { // as at the genesis
			fmt.Fprint(w, "{}")
			return
		}
		node.ServeHTTP(w, r)
	})
	s.pay(c, one("bob"))
	s.stop()
	s.config.Genesis.Start = s.config.Genesis.Start.Add(-time.Second)
	s.config.Store = store.NewMemory()
	s.start()
	s.pay(c, one("bob"))
}

func TestSpentNonceIsNoReasonToPayAgain(t *testing.T) {
	s := serve(t, giftsUnder(0), "tendermint", home.Tuning{})
	c := s.client(func(w http.ResponseWriter, r *http.Request, node http.Handler) {
		if strings.HasPrefix(r.URL.Path, "/tx/") { // as without an index
			node = http.NotFoundHandler()
		}
		node.ServeHTTP(w, r)
	})
	require.NotEmpty(t, must(client.Send(t.Context(), c, s.app, from(1), one("bob"))).Events)

	c = s.client(onFirstPost(func(w http.ResponseWriter, r *http.Request, node http.Handler) {
		raw := must(io.ReadAll(r.Body))
		for _, w := range []http.ResponseWriter{httptest.NewRecorder(), w} { // a proxy repeats the request
			r.Body = io.NopCloser(bytes.NewReader(raw))
			node.ServeHTTP(w, r)
		}
	}))
	_, err := client.Send(t.Context(), c, s.app, from(1), one("bob"))
	require.ErrorIs(t, err, client.ErrDuplicate)
	must(client.Send(t.Context(), c, s.app, from(1), one("bob")))
	require.EqualValues(t, 2, s.total("bob"))
}

func TestTwoWalletsShareAKey(t *testing.T) {
	s := serve(t, giftApp(), "tendermint", home.Tuning{})
	other := s.client(nil)
	c := s.client(onFirstPost(func(w http.ResponseWriter, r *http.Request, node http.Handler) {
		must(client.Send(t.Context(), other, s.app, from(1), gift{To: "bob", Amount: 10}))
		node.ServeHTTP(w, r)
	}))
	must(client.Send(t.Context(), c, s.app, from(1), one("bob")))
	require.EqualValues(t, 11, s.total("bob"))
}

func TestPaymentsAcrossAnUpgradeAndAnExpiry(t *testing.T) {
	s := serve(t, giftApp().Next(), "tendermint", home.Tuning{})
	c := s.client(nil)
	journal := store.NewMemory()
	expired := from(3)
	expired.Expires = 1
	s.crash(journal, "lost", false, from(1), one("bob"))
	s.crash(journal, "late", false, expired, one("bob"))
	must(client.Send(t.Context(), c, s.app, from(2), gift{Upgrade: true}))
	must(client.SendOnce(t.Context(), c, journal, "lost", s.app, from(1), one("bob")))
	_, err := client.SendOnce(t.Context(), c, journal, "late", s.app, expired, one("bob"))
	require.ErrorIs(t, err, kvledger.ErrExpired)
	require.NotErrorIs(t, err, client.ErrPending)
	_, err = client.Send(t.Context(), c, giftApp(), from(1), one("bob"))
	require.ErrorIs(t, err, kvledger.ErrVersion)
	require.EqualValues(t, 1, s.total("bob"))
}

func TestPrunedBlocksAreAnError(t *testing.T) {
	s := serve(t, giftApp(), "tendermint", home.Tuning{Retain: 20, Depth: 4, RetainStates: 4})
	c := s.client(nil)
	journal := store.NewMemory()
	s.crash(journal, "a", true, from(1), one("bob"))
	paid := s.await(func(status api.Status) bool { return status.Mempool.Count == 0 })
	s.await(func(status api.Status) bool { return status.Oldest > paid.Height })
	for range 2 {
		_, err := client.SendOnce(t.Context(), c, journal, "a", s.app, from(1), one("bob"))
		require.ErrorIs(t, err, client.ErrPending)
		require.ErrorIs(t, err, client.ErrGap)
		s.stop() // so that its mempool forgets the payment too
		s.start()
	}
	require.EqualValues(t, 1, s.total("bob"))
	_, err := firstBlock(t.Context(), c, 1)
	require.ErrorIs(t, err, client.ErrGap)

	node := must(api.NewClient(s.url(nil)))
	defer node.Close()
	page := must(api.Get[api.Blocks](t.Context(), node, "/chain?from=1&limit=1"))
	require.Equal(t, page.Blocks[0].Height, page.Oldest)
}

func TestNothingIsSentWithoutANodeOrAJournal(t *testing.T) {
	s := serve(t, giftApp(), "tendermint", home.Tuning{})
	journal := store.NewMemory()
	c := s.client(func(w http.ResponseWriter, r *http.Request, node http.Handler) {
		assert.NotEqual(t, "/tx", r.URL.Path)
		assert.NoError(t, journal.Close())
		node.ServeHTTP(w, r)
	})
	_, err := client.SendOnce(t.Context(), c, journal, "a", s.app, from(1), one("bob"))
	require.ErrorIs(t, err, store.ErrClosed)

	c = s.client(func(w http.ResponseWriter, _ *http.Request, _ http.Handler) { w.WriteHeader(http.StatusBadGateway) })
	c.RetryFor = time.Millisecond
	_, err = client.Send(t.Context(), c, s.app, from(1), one("bob"))
	require.ErrorContains(t, err, "502")
	require.NotErrorIs(t, err, client.ErrPending)
}

func TestMistakenOrderReachesNoNode(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	node := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { cancel() }))
	defer node.Close()
	c := must(client.New(node.URL))
	defer c.Close()
	numbered := from(1)
	numbered.Nonce = 1
	_, err := client.Send(ctx, c, giftApp(), numbered, one("bob"))
	require.ErrorContains(t, err, "Envelope.Nonce is 1")
	_, err = client.SendOnce(ctx, c, store.NewMemory(), "a", giftApp(), numbered, one("bob"))
	require.ErrorContains(t, err, "Envelope.Nonce is 1")
	_, err = client.SendOnce(ctx, c, nil, "a", giftApp(), from(1), one("bob"))
	require.ErrorContains(t, err, "needs a journal and a name")
	_, err = client.SendOnce(ctx, c, store.NewMemory(), "", giftApp(), from(1), one("bob"))
	require.ErrorContains(t, err, "needs a journal and a name")
	require.NoError(t, ctx.Err())
}

// volatileJournal knows what a power cut would leave of it.
type volatileJournal struct {
	*store.Memory
	synced *store.Memory
}

func (j *volatileJournal) Apply(ctx context.Context, b *store.Batch, level store.Durability) (*store.Ticket, error) {
	ticket, err := j.Memory.Apply(ctx, b, level)
	if level == store.Durable {
		j.synced = j.Reopen()
	}
	return ticket, err
}

func TestPowerCutAfterSendingPaysOnce(t *testing.T) {
	s := serve(t, giftApp(), "tendermint", home.Tuning{})
	journal := &volatileJournal{store.NewMemory(), store.NewMemory()}
	s.crash(journal, "a", true, from(1), one("bob"))
	s.await(func(status api.Status) bool { return status.Mempool.Count == 0 })
	must(client.SendOnce(t.Context(), s.client(nil), journal.synced, "a", s.app, from(1), one("bob")))
	require.EqualValues(t, 1, s.total("bob"))
}
