package main

import (
	"errors"
	"testing"

	"cosmossdk.io/log"
	dbm "github.com/cosmos/cosmos-db"
	"github.com/cosmos/cosmos-sdk/baseapp"
	"github.com/cosmos/cosmos-sdk/runtime"
	sdk "github.com/cosmos/cosmos-sdk/types"
	"github.com/cosmos/cosmos-sdk/types/mempool"
	"github.com/stretchr/testify/require"
)

// payment is a transaction that only has a sender.
type payment struct {
	sdk.Tx
	sender string
}

// paymentSigners treats each payment as the first transaction of its sender.
type paymentSigners struct{}

func (paymentSigners) GetSigners(tx sdk.Tx) ([]mempool.SignerData, error) {
	signer := mempool.NewSignerData(sdk.AccAddress(tx.(payment).sender), 0)
	return []mempool.SignerData{signer}, nil
}

// newRefillingApp returns an application with a priority mempool. Its inner ante handler returns anteErr.
func newRefillingApp(anteErr error) *runtime.App {
	config := mempool.DefaultPriorityNonceMempoolConfig()
	config.SignerExtractor = paymentSigners{}
	app := &runtime.App{BaseApp: baseapp.NewBaseApp("test", log.NewNopLogger(), dbm.NewMemDB(), nil)}
	app.SetMempool(mempool.NewPriorityMempool(config))
	app.SetAnteHandler(func(ctx sdk.Context, _ sdk.Tx, _ bool) (sdk.Context, error) {
		return ctx, anteErr
	})
	refillAtRecheck(app)
	return app
}

// A falling base fee raises the priority of a waiting transaction from one recheck to the next.
func TestRecheckKeepsTransactionsSelectableWhenTheirPriorityChanges(t *testing.T) {
	app := newRefillingApp(nil)

	// The pool is empty at first, as it is after the optimistic execution of a block with these payments.
	// They have different senders, because the iterator never skips the transactions of its last sender.
	waiting := []sdk.Tx{payment{sender: "a"}, payment{sender: "b"}, payment{sender: "c"}}
	for _, priority := range []int64{10, 20, 20, 5} {
		ctx := sdk.Context{}.WithContext(t.Context()).WithIsReCheckTx(true).WithPriority(priority)
		for _, tx := range waiting {
			_, err := app.AnteHandler()(ctx, tx, false)
			require.NoError(t, err)
		}
		var offered []sdk.Tx
		for next := app.Mempool().Select(ctx, nil); next != nil; next = next.Next() {
			offered = append(offered, next.Tx())
		}
		require.ElementsMatch(t, waiting, offered, "after a recheck at priority %d", priority)
	}
}

func TestFailedRecheckInsertsNothing(t *testing.T) {
	invalid := errors.New("insufficient funds")
	app := newRefillingApp(invalid)
	ctx := sdk.Context{}.WithContext(t.Context()).WithIsReCheckTx(true)

	_, err := app.AnteHandler()(ctx, payment{sender: "a"}, false)
	require.ErrorIs(t, err, invalid)
	require.Zero(t, app.Mempool().CountTx())
}

// The ante handler also runs for the transactions of blocks, which must not enter the mempool.
func TestExecutionInsertsNothing(t *testing.T) {
	app := newRefillingApp(nil)
	ctx := sdk.Context{}.WithContext(t.Context()).WithExecMode(sdk.ExecModeFinalize)

	_, err := app.AnteHandler()(ctx, payment{sender: "a"}, false)
	require.NoError(t, err)
	require.Zero(t, app.Mempool().CountTx())
}
