package client_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/client"
	"github.com/synodkit/synod/node/kvledger/wallet"
	"github.com/synodkit/synod/store"
)

// The tests of package wallet are here, because they compare it with this package on the same node.

// walletGift is the wallet's own declaration of gift.
type walletGift struct {
	To      string
	Amount  uint64
	Upgrade bool
}

func giveAction() wallet.Action[walletGift] {
	return wallet.Action[walletGift]{Name: "send", Versions: []uint32{0}}
}

func (s *site) wallet(journal store.Store, f fault) *wallet.Wallet {
	w := must(wallet.New(s.url(f), journal))
	s.Cleanup(w.Close)
	return w
}

func TestWalletAndClientShareAJournal(t *testing.T) {
	s := serve(t, giftApp(), "tendermint", home.Tuning{})
	journal, e := store.NewMemory(), wallet.Envelope{Key: from(1).Key}
	s.crash(journal, "begun by the client", true, from(1), gift{To: "bob", Amount: 5})

	for _, name := range []string{"begun by the client", "begun by the wallet"} {
		paid, err := s.wallet(journal, nil).SendOnce(t.Context(), name, e, giveAction(), walletGift{To: "bob", Amount: 5})
		require.NoError(t, err)
		again, err := client.SendOnce(t.Context(), s.client(nil), journal, name, s.app, from(1), gift{To: "bob", Amount: 5})
		require.NoError(t, err)
		require.Equal(t, wallet.Outcome{ID: again.ID, Height: again.Height}, paid)
	}
	require.EqualValues(t, 10, s.total("bob"))
}

func TestWalletReportsAFailedExecution(t *testing.T) {
	s := serve(t, giftApp(), "tendermint", home.Tuning{})
	w := s.wallet(store.NewMemory(), withoutDryRun)
	outcome, err := w.SendOnce(t.Context(), "nothing", wallet.Envelope{Key: from(1).Key}, giveAction(), walletGift{To: "bob"})
	require.Equal(t, &wallet.FailedError{Failure: kvledger.Refused, Reason: "nothing to give"}, err)
	require.Positive(t, outcome.Height)
}

func TestWalletsMistakesHaveNoEffect(t *testing.T) {
	s := serve(t, giftApp(), "tendermint", home.Tuning{})
	w, key, one := s.wallet(store.NewMemory(), nil), from(1).Key, walletGift{To: "bob", Amount: 1}
	refused := func(e wallet.Envelope, action wallet.Action[walletGift], args walletGift, want string) {
		t.Helper()
		_, err := w.SendOnce(t.Context(), "order", e, action, args)
		require.ErrorContains(t, err, want)
		require.NotErrorIs(t, err, wallet.ErrPending)
	}
	e := wallet.Envelope{Key: key}
	refused(wallet.Envelope{}, giveAction(), one, "Envelope.Key is missing")
	refused(wallet.Envelope{Key: key, Genesis: chain.Hash{1}}, giveAction(), one, "genesis")
	refused(wallet.Envelope{Key: key, Expires: 1}, giveAction(), one, "expired")
	refused(wallet.Envelope{Key: key, Fee: feeMax + 1}, giveAction(), one, "cannot pay the fee")
	refused(e, wallet.Action[walletGift]{Name: "send"}, one, "needs a Name and Versions")
	refused(e, wallet.Action[walletGift]{Name: "send", Versions: []uint32{1, 2}}, one, "the chain runs version 0")
	refused(e, wallet.Action[walletGift]{Name: "give", Versions: []uint32{0}}, one, "unknown action")
	refused(e, giveAction(), walletGift{To: strings.Repeat("b", kvledger.TxBytesMax), Amount: 1}, "65536")

	type otherFields struct{ Amount uint64 }
	_, err := w.SendOnce(t.Context(), "order", e, wallet.Action[otherFields]{Name: "send", Versions: []uint32{0}}, otherFields{1})
	require.ErrorIs(t, err, wallet.ErrRefused)

	_, err = w.SendOnce(t.Context(), "order", e, giveAction(), one)
	require.NoError(t, err, "the name and the nonce are still free")
	require.EqualValues(t, 1, s.total("bob"))
}
