package cli

import (
	"context"
	"fmt"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testport"
	"github.com/synodkit/synod/node/kvledger"
)

// newUpgradingUser pays on version 0 of a chain whose next version has a default fee.
func newUpgradingUser(t *testing.T, nextFee uint64) payingUser {
	t.Parallel()
	u := &walletUser{T: t, dir: t.TempDir(), port: testport.Reserve(t, 2)}
	install(u, gifts(1))
	u.ok(fmt.Sprint("init --out DIR/net --nodes 1 --consensus tendermint --slot 50ms --http-port PORT --p2p-port ", u.port+1))
	next := gifts(1).Next()
	next.DefaultFee = nextFee
	install(u, next)
	u.startNode()
	return payingUser{u, api.Proxy(func(context.Context) string { return testport.Address(u.port) })}
}

func (u payingUser) upgrade() {
	u.ok("tx send --home DIR/net --node PORT --from carol --to bob --amount 0 --wait")
	u.ok("tx send --home DIR/net --node PORT --from carol --to bob --amount 1 --payment-id after")
}

// payBeforeAnUpgrade makes the first payment with a command that gets no answer.
func (u payingUser) payBeforeAnUpgrade() {
	u.payUnnoticed(http.StatusBadGateway)
	u.upgrade()
	u.hasPaid(1)
}

func TestRepeatFindsAPaymentFromBeforeANewDefaultFee(t *testing.T) {
	u := newUpgradingUser(t, 7)
	u.payBeforeAnUpgrade()
	u.ok(payBob + "PORT")
	u.hasPaid(1)
}

// Behind a load balancer, one node shows the new version, and the next the old transaction's nonce as free.
func TestRepeatAfterAnUpgradeTakesNoFreeNonceAsProof(t *testing.T) {
	long.SkipUnlessWide(t)
	u := newUpgradingUser(t, 0)
	u.payBeforeAnUpgrade()
	u.fails(payBob+u.laggingNode(u.node.ServeHTTP), "with tx show before you pay again")
	u.hasPaid(1)
	u.ok(payBob + "PORT")
	u.hasPaid(1)
	u.ok(payBob + "PORT")
	u.hasPaid(2)
}

func TestRepeatFindsAPaymentOfALaterVersion(t *testing.T) {
	long.SkipUnlessWide(t)
	u := newUpgradingUser(t, 0)
	u.upgrade()
	u.payUnnoticed(http.StatusBadGateway)
	u.ok(payBob + "PORT --app-version 0")
	u.hasPaid(1)
}

func TestPaymentThatAnUpgradeHasRefusedIsMadeAgain(t *testing.T) {
	long.SkipUnlessWide(t)
	u := newUpgradingUser(t, 7)
	u.upgrade()
	u.fails(payBob+"PORT --app-version 0", kvledger.ErrVersion.Error())
	require.Contains(t, u.ok(payBob+"PORT"), "nonce 0")
	u.hasPaid(1)
}
