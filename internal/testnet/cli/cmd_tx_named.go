package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/folder"
	"github.com/synodkit/synod/internal/testnet/payment"
)

const (
	paymentFlag = "payment-id"
	quietPolls  = 20 // take some seconds, after which the command says what it waits for
)

// sendNamed prints a payment once it is in a final block.
func (p *program) sendNamed(ctx context.Context, o sendOptions, flags *drafter) error {
	if o.name == "" { // as from a shell variable that is not set
		return fmt.Errorf("--%s is empty, want a name such as the number of an order", o.nameFlag)
	}
	if o.again {
		return fmt.Errorf("--%s has no meaning with --%s: give another payment another name", o.againFlag, o.nameFlag)
	}
	w, err := flags.wallet()
	if err != nil {
		return err
	}
	if o.timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = env.WithTimeout(ctx, o.timeout)
		defer cancel()
	}
	polls := 0
	seen := func(t api.Tx) {
		polls++
		if polls == quietPolls {
			p.warn("still waiting for a final block: %s", txText(t, ""))
		}
	}
	return withNode(o.node, func(n *api.Client) error {
		final, err := w.SendOnce(ctx, n, folder.NamedPayment{Name: o.name, Action: flags.action, From: flags.from, Args: flags.args(), Seen: seen})
		if err != nil {
			return o.advise(err)
		}
		return p.report(ctx, n, o, p.app.Transfer(final.Signed), final.Tx)
	})
}

// advise adds to the error of a named payment what to do next.
func (o sendOptions) advise(err error) error {
	if taken, ok := errors.AsType[*payment.NameError](err); ok {
		return fmt.Errorf("nothing was sent: --%s %.80q belongs to a payment with another sender, action, arguments or genesis, whose transactions are %v",
			o.nameFlag, taken.Name, taken.IDs)
	}
	if errors.Is(err, folder.ErrNodeBehind) { // an earlier command may have sent this payment, which is then pending
		err = fmt.Errorf("%w; if that transaction is lost, first repeat its own command with --%s", err, o.againFlag)
	}
	switch {
	case !errors.Is(err, payment.ErrPending):
		return err
	case errors.Is(err, payment.ErrGap):
		return fmt.Errorf("%w; repeat the command with the same --%s at a node that keeps all blocks", err, o.nameFlag)
	}
	return fmt.Errorf("%w; repeat the command with the same --%s", err, o.nameFlag)
}
