package client_test

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/client"
	"github.com/synodkit/synod/store"
)

func TestManyPaymentsOfOneKey(t *testing.T) {
	const payments = 1000
	onFarChain(t, giftApp(), 1, func(c *farChain) {
		wallet, began := c.client(nil), time.Now()
		require.NoError(c, errors.Join(together(payments, func(int) error {
			_, err := client.Send(c.Context(), wallet, c.app, from(1), one("bob"))
			return err
		})...))
		took := time.Since(began)
		c.Logf("%d payments take %v of virtual time, with the requests %v", payments, took, c.requests)
		require.Less(c, took, 5*time.Second)
		for _, request := range []string{"GET /ledger", "GET /account", "POST /txs"} {
			require.Equal(c, 16, c.requests[request], request)
		}
		require.Equal(c, payments, c.requests["POST /simulate"])
		require.LessOrEqual(c, c.dryRunsPeak, 33)
		require.Less(c, c.requests["GET /tx"], payments*3/2)
		require.Equal(c, payments, c.total("bob"))
	})
}

func TestLonePaymentWaitsForNoCompany(t *testing.T) {
	onFarChain(t, giftApp(), 1, func(c *farChain) {
		var paths []string
		began := time.Now()
		wallet := c.client(func(w http.ResponseWriter, r *http.Request, node http.Handler) {
			if time.Since(began) <= 4*roundTrip {
				paths = append(paths, r.URL.Path)
			}
			node.ServeHTTP(w, r)
		})
		require.NoError(c, c.payOnce(c.Context(), wallet, store.NewMemory(), "a", from(1), one("bob")))
		require.Equal(c, []string{"/ledger", "/account/" + from(1).Key.Public().String(), "/simulate", "/tx"}, paths)
	})
}

// The restarted wallet repeats its payments one at a time, the last first, so each may find earlier nonces missing.
func TestBatchSurvivesAKillAtEachRequest(t *testing.T) {
	const payments = 4
	for _, expires := range []int64{0, 1 << 35} { // with an expiry, each transaction has a request of its own
		onFarChain(t, giftApp(), 1, func(c *farChain) {
			e := from(1)
			e.Expires = expires
			for step := 0; ; step++ {
				name := fmt.Sprint(step)
				ctx, kill := context.WithCancel(c.Context())
				journal := store.NewMemory()
				serving := make(chan struct{}, 1) // a mutex would stop virtual time
				var survived *store.Memory
				left := step / 2
				wallet := c.client(func(w http.ResponseWriter, r *http.Request, node http.Handler) {
					serving <- struct{}{}
					defer func() { <-serving }()
					if left--; left >= 0 {
						node.ServeHTTP(w, r)
						return
					}
					if survived == nil {
						if delivered := step%2 == 1; delivered {
							node.ServeHTTP(httptest.NewRecorder(), r)
						}
						survived = journal.Reopen()
						kill()
					}
					w.WriteHeader(http.StatusBadGateway)
				})
				errs := together(payments, func(i int) error { return c.payOnce(ctx, wallet, journal, i, e, one(name)) })
				kill()
				if errors.Join(errs...) == nil {
					require.Greater(c, step, 2*(2+payments+1+payments))
					return
				}
				restarted := c.client(nil)
				for i := range slices.Backward(errs) {
					require.NoError(c, c.payOnce(c.Context(), restarted, survived, i, e, one(name)), "step %d", step)
				}
				require.Equal(c, payments, c.total(name), "step %d", step)
				for entry := range survived.Scan(nil, nil) {
					require.NotContains(c, string(entry.Key), "client/batch/", "a final payment keeps no transaction")
				}
			}
		})
	}
}

func TestEachPaymentOfABatchHasItsOwnDeadline(t *testing.T) {
	const payments = 4
	onFarChain(t, giftApp(), 1, func(c *farChain) {
		for hurried := range 2 { // the leader, and another
			for limit := roundTrip / 2; limit < 6*roundTrip; limit += roundTrip {
				name := fmt.Sprint(hurried, limit)
				wallet, journal := c.client(nil), store.NewMemory()
				var took time.Duration
				errs := together(payments, func(i int) error {
					if i != hurried {
						return c.payOnce(c.Context(), wallet, journal, i, from(1), one(name))
					}
					began := time.Now()
					defer func() { took = time.Since(began) }()
					ctx, cancel := context.WithTimeout(c.Context(), limit)
					defer cancel()
					return c.payOnce(ctx, wallet, journal, i, from(1), one(name))
				})
				require.LessOrEqual(c, took, limit, name)
				want := payments
				if err := errs[hurried]; err != nil && !errors.Is(err, client.ErrPending) {
					want--
				}
				require.NoError(c, errors.Join(slices.Delete(errs, hurried, hurried+1)...), name)
				require.Equal(c, want, c.total(name), name)
			}
		}
	})
}

// As with payments in a row, a dry run that may lack the key's earlier payments holds nothing back.
func TestBatchThatOverspendsFailsInABlock(t *testing.T) {
	onFarChain(t, withFunds(giftApp()), 1, func(c *farChain) {
		wallet, journal := c.client(nil), store.NewMemory()
		amounts := []uint64{11, 6, 6, 11, 4, 0}
		errs := together(len(amounts), func(i int) error {
			e := from(1)
			if amounts[i] == 0 {
				e.Fee = feeMax + 1
			}
			return c.payOnce(c.Context(), wallet, journal, i, e, gift{To: "bob", Amount: amounts[i]})
		})
		require.ErrorIs(c, errs[0], client.ErrRefused, "nothing is before it")
		require.NoError(c, errs[1])
		require.ErrorAs(c, errs[2], new(*client.FailedError))
		require.ErrorAs(c, errs[3], new(*client.FailedError))
		require.NoError(c, errs[4])
		require.ErrorIs(c, errs[5], client.ErrRefused, "no block would take it")
		require.Equal(c, 10, c.total("bob"))
	})
}

func TestUnaffordableFeeHoldsUpNoOtherPayment(t *testing.T) {
	onFarChain(t, withFunds(giftApp()), 1, func(c *farChain) {
		wallet, journal := c.client(nil), store.NewMemory()
		fees := []uint64{60, 60, 1, 1} // each passes its dry run, and the node refuses the second
		errs := together(len(fees), func(i int) error {
			e := from(1)
			e.Fee = fees[i]
			return c.payOnce(c.Context(), wallet, journal, i, e, one("bob"))
		})
		require.NoError(c, errors.Join(errs[0], errs[2], errs[3]))
		require.ErrorIs(c, errs[1], client.ErrPending)
		require.Equal(c, 3, c.total("bob"))
	})
}

func TestInvalidPaymentWithoutADryRunHoldsUpNoOther(t *testing.T) {
	gifts := giftApp()
	gifts.Charge = func(c *kvledger.Context) error {
		if c.Fee < 5 {
			return kvledger.Refusal("the fee is too low")
		}
		return nil
	}
	onFarChain(t, gifts, 1, func(c *farChain) {
		wallet, journal := c.client(func(w http.ResponseWriter, r *http.Request, node http.Handler) {
			if r.URL.Path != "/simulate" {
				node.ServeHTTP(w, r)
				return
			}
			answer := httptest.NewRecorder()
			if node.ServeHTTP(answer, r); answer.Code != http.StatusOK {
				w.WriteHeader(http.StatusServiceUnavailable)
			}
			fmt.Fprint(w, answer.Body)
		}), store.NewMemory()
		fees := []uint64{1, 5, 5}
		errs := together(len(fees), func(i int) error {
			e := from(1)
			e.Fee = fees[i]
			return c.payOnce(c.Context(), wallet, journal, i, e, one("bob"))
		})
		require.ErrorIs(c, errs[0], client.ErrPending)
		require.NoError(c, errors.Join(errs[1:]...))
	})
}

func TestPaymentsBehindARefusalDoNotHang(t *testing.T) {
	gifts := giftApp()
	gifts.Charge = func(c *kvledger.Context) error {
		if c.Fee == 2 && c.Nonce(c.Sender) > 0 {
			return kvledger.Refusal("this fee is for a first payment")
		}
		return nil
	}
	onFarChain(t, gifts, 1, func(c *farChain) {
		wallet, journal := c.client(nil), store.NewMemory()
		fees := []uint64{2, 2, 3, 3} // each passes its dry run, and the node refuses the second
		pay := func(i int) error {
			e := from(1)
			e.Fee = fees[i]
			return c.payOnce(c.Context(), wallet, journal, i, e, one("bob"))
		}
		began := time.Now()
		errs := together(len(fees), pay)
		require.Less(c, time.Since(began), 40*time.Second)
		require.NoError(c, errs[0])
		for _, err := range errs[1:] {
			require.ErrorIs(c, err, client.ErrPending)
		}
		require.ErrorContains(c, errs[3], "nonce 3 waits for nonce 1")

		require.NoError(c, errors.Join(together(3, func(i int) error {
			return c.payOnce(c.Context(), wallet, journal, fmt.Sprint("new", i), from(1), one("carol"))
		})...))
		require.NoError(c, errors.Join(pay(3), pay(2)))
		require.ErrorIs(c, pay(1), client.ErrRefused)
		require.Equal(c, 3, c.total("bob"))
		require.Equal(c, 3, c.total("carol"))
	})
}

// A lone payment gets a nonce behind one that the node then lacks. With quick slots its queue expires within RetryFor.
func TestQueuedPaymentEndsAlthoughItIsQueuedAnew(t *testing.T) {
	onFarChain(t, giftApp(), 1, func(c *farChain) {
		var accounts, polls atomic.Int32
		wallet := c.client(func(w http.ResponseWriter, r *http.Request, node http.Handler) {
			switch {
			case strings.HasPrefix(r.URL.Path, "/account/") && accounts.Add(1) == 1:
				fmt.Fprint(w, `{"next_nonce": 1}`)
			case strings.HasPrefix(r.URL.Path, "/tx/") && polls.Add(1)%10 == 0:
				fmt.Fprint(w, `{"stage": "refused", "reason": "it has waited too long"}`)
			default:
				node.ServeHTTP(w, r)
			}
		})
		began := time.Now()
		err := c.payOnce(c.Context(), wallet, store.NewMemory(), "a", from(1), one("bob"))
		require.ErrorIs(c, err, client.ErrPending)
		require.ErrorContains(c, err, "nonce 1 waits for nonce 0")
		require.Less(c, time.Since(began), 40*time.Second)
	})
}

// The node takes one more nonce every two seconds, so the last payments are refused for longer than RetryFor.
func TestBatchWaitsWhileABusyNodeTakesItsEarlierNonces(t *testing.T) {
	const payments, taken = 12, 10
	onFarChain(t, giftApp(), 1, func(c *farChain) {
		began, journal := time.Now(), store.NewMemory()
		var batch atomic.Pointer[[]string]
		wallet := c.client(func(w http.ResponseWriter, r *http.Request, node http.Handler) {
			switch r.URL.Path {
			case "/txs":
				batch.Store(new(batchOf(r)))
			case "/tx":
				raw := must(io.ReadAll(r.Body))
				r.Body = io.NopCloser(bytes.NewReader(raw))
				nonce := slices.Index(*batch.Load(), hex.EncodeToString(raw))
				if nonce < taken && time.Since(began) >= time.Duration(nonce)*2*time.Second {
					node.ServeHTTP(w, r)
					return
				}
			default:
				node.ServeHTTP(w, r)
				return
			}
			w.WriteHeader(http.StatusServiceUnavailable)
		})
		wallet.RetryFor = 5 * time.Second
		errs := together(payments, func(i int) error { return c.payOnce(c.Context(), wallet, journal, i, from(1), one("bob")) })
		require.NoError(c, errors.Join(errs[:taken]...))
		for _, err := range errs[taken:] {
			require.ErrorIs(c, err, client.ErrPending)
		}
		require.Less(c, time.Since(began), 40*time.Second, "a standstill ends the wait")
		require.Equal(c, taken, c.total("bob"))
	})
}

func TestBatchOutlastsAFaultyProxy(t *testing.T) {
	const payments = 70
	for name, onBatch := range map[string]fault{
		"it lacks the route": func(w http.ResponseWriter, r *http.Request, _ http.Handler) { http.NotFound(w, r) },
		"it loses the answer": func(w http.ResponseWriter, r *http.Request, node http.Handler) {
			node.ServeHTTP(httptest.NewRecorder(), r)
			w.WriteHeader(http.StatusGatewayTimeout)
		},
		"it accepts and drops all": func(w http.ResponseWriter, r *http.Request, _ http.Handler) {
			fmt.Fprint(w, `{"results": [`)
			for range len(batchOf(r)) - 1 {
				fmt.Fprint(w, `{"status": 202},`)
			}
			fmt.Fprint(w, `{"status": 202}]}`)
		},
	} {
		t.Run(name, func(t *testing.T) {
			onFarChain(t, giftApp(), 1, func(c *farChain) {
				journal := store.NewMemory()
				wallet := c.client(func(w http.ResponseWriter, r *http.Request, node http.Handler) {
					if r.URL.Path == "/txs" {
						onBatch(w, r, node)
						return
					}
					node.ServeHTTP(w, r)
				})
				began := time.Now()
				require.NoError(c, errors.Join(together(payments, func(i int) error {
					return c.payOnce(c.Context(), wallet, journal, i, from(1), one("bob"))
				})...))
				require.Less(c, time.Since(began), 10*time.Second)
				require.Equal(c, payments, c.total("bob"))
			})
		})
	}
}

func TestBatchesOfTwoWalletsWithOneKey(t *testing.T) {
	const payments = 20 // of each wallet
	for name, nodes := range map[string]int{"at one node": 1, "behind a balancer": 3} {
		t.Run(name, func(t *testing.T) {
			onFarChain(t, giftApp(), nodes, func(c *farChain) {
				var turn atomic.Int32
				balancer := func(w http.ResponseWriter, r *http.Request, _ http.Handler) {
					c.nodes[int(turn.Add(1))%nodes].ServeHTTP(w, r)
				}
				wallets := []*client.Client{c.client(balancer), c.client(balancer)}
				journals := []store.Store{store.NewMemory(), store.NewMemory()}
				require.NoError(c, errors.Join(together(2*payments, func(i int) error {
					return c.payOnce(c.Context(), wallets[i%2], journals[i%2], i, from(1), one("bob"))
				})...))
				require.Greater(c, c.requests["POST /txs"], 1)
				require.Equal(c, 2*payments, c.total("bob"))
			})
		})
	}
}

// Such payments have no salt, so those of two wallets can be the same bytes, which run once.
func TestBatchNoticesTheSameBytesOfAnotherWallet(t *testing.T) {
	const payments = 3 // of each wallet
	onFarChain(t, giftApp(), 1, func(c *farChain) {
		e := from(1)
		e.Expires = 1 << 35
		wallets := []*client.Client{c.client(nil), c.client(nil)}
		paid := 0
		for _, err := range together(2*payments, func(i int) error {
			_, err := client.Send(c.Context(), wallets[i%2], c.app, e, one("bob"))
			return err
		}) {
			if err == nil {
				paid++
			} else {
				require.ErrorIs(c, err, client.ErrDuplicate)
			}
		}
		require.Equal(c, payments, paid)
		require.Equal(c, paid, c.total("bob"))
	})
}

func TestNothingOfABatchLeavesWithoutTheJournal(t *testing.T) {
	onFarChain(t, giftApp(), 1, func(c *farChain) {
		wallet, journal := c.client(nil), fullJournal{store.NewMemory()}
		for _, err := range together(3, func(i int) error {
			return c.payOnce(c.Context(), wallet, journal, i, from(1), one("bob"))
		}) {
			require.ErrorIs(c, err, errFull)
		}
		require.Equal(c, 1, c.requests["GET /ledger"], "they are one batch")
		require.Zero(c, c.requests["POST /txs"]+c.requests["POST /tx"])
	})
}

var errFull = errors.New("the disk is full")

type fullJournal struct{ store.Store }

func (fullJournal) Apply(context.Context, *store.Batch, store.Durability) (*store.Ticket, error) {
	return nil, errFull
}
