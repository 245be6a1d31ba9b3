package client_test

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/node/kvledger/client"
	"github.com/synodkit/synod/node/recovery"
	"github.com/synodkit/synod/store"
)

func TestWalletPaysOnceAcrossARestore(t *testing.T) {
	for rules := range uint32(2) {
		t.Run(fmt.Sprint("rules ", rules), func(t *testing.T) {
			s := serve(t, giftsUnder(rules), "tendermint", home.Tuning{})
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
			defer cancel()
			c, journal := s.client(nil), store.NewMemory()
			pay := func(name string) client.Outcome {
				outcome, err := client.SendOnce(ctx, c, journal, name, s.app, from(1), one(name))
				require.NoError(t, err, name)
				return outcome
			}
			kept := pay("kept")
			s.await(func(status api.Status) bool { return status.Final > uint64(kept.Height)+2 })
			var backup bytes.Buffer
			must(store.WriteCheckpoint(ctx, &backup, s.config.Store))
			s.await(func(status api.Status) bool { return status.Final > uint64(kept.Height)+120 })
			pay("displaced")
			lost := pay("lost")
			s.crash(journal, "open", false, from(1), one("open"))
			s.stop()
			require.Equal(t, lost, pay("lost"), "without a node")

			s.config.Store = store.NewMemory()
			must(store.Restore(ctx, s.config.Store, &backup))
			require.NoError(t, recovery.Rejoin(ctx, s.config.Store, recovery.Config{
				Genesis: s.config.Genesis, Key: s.config.Keys.Leader, Protocol: tendermint.Protocol(), Stopped: time.Now(), Unsafe: true, Era: 1,
			}))
			s.start()
			require.Less(t, pay("next").Height, lost.Height)
			require.Equal(t, kept, pay("kept"))
			require.Equal(t, lost.ID, pay("lost").ID)
			for _, name := range []string{"kept", "next", "lost", "displaced", "open"} {
				first := pay(name)
				require.Equal(t, first, pay(name))
				require.EqualValues(t, 1, s.total(name), name)
			}
		})
	}
}

// On the history of the earlier era, another transaction has spent the payment's nonce.
func TestNodeOfAnEarlierEraReopensNoPayment(t *testing.T) {
	s := serve(t, giftsUnder(1), "tendermint", home.Tuning{})
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	journal := store.NewMemory()
	pay := func(name string) client.Outcome {
		return must(client.SendOnce(ctx, s.client(nil), journal, name, s.app, from(1), one(name)))
	}
	s.await(func(status api.Status) bool { return status.Final > 2 })
	var backup bytes.Buffer
	must(store.WriteCheckpoint(ctx, &backup, s.config.Store))
	restore := func(era uint64) {
		s.stop()
		s.config.Store = store.NewMemory()
		must(store.Restore(ctx, s.config.Store, bytes.NewReader(backup.Bytes())))
		require.NoError(t, recovery.Rejoin(ctx, s.config.Store, recovery.Config{
			Genesis: s.config.Genesis, Key: s.config.Keys.Leader, Protocol: tendermint.Protocol(), Stopped: time.Now(), Unsafe: true, Era: era,
		}))
		s.start()
	}
	restore(1)
	pay("lost")
	stale := s.config.Store
	restore(2)
	paid := pay("paid")

	s.stop()
	s.config.Store = stale
	s.start()
	require.Equal(t, paid, pay("paid"))
}

func TestJournalledOutcomeOutlastsASilentNode(t *testing.T) {
	s := serve(t, giftsUnder(1), "tendermint", home.Tuning{})
	journal := store.NewMemory()
	paid := must(client.SendOnce(t.Context(), s.client(nil), journal, "paid", s.app, from(1), one("paid")))
	silent := s.client(func(_ http.ResponseWriter, r *http.Request, _ http.Handler) { <-r.Context().Done() })
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	require.Equal(t, paid, must(client.SendOnce(ctx, silent, journal, "paid", s.app, from(1), one("paid"))))
}
