package payment

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/api"
)

// rehearse returns the refusal or the failure of a dry run. No later refusal can end a payment: once its
// signature has left, a proxy may have given it to another node too. Without a dry run the payment goes on.
func (p *payment) rehearse(ctx context.Context, raw []byte) (ran bool, _ error) {
	run, err := dryRun(ctx, p.payer.node, raw)
	ran = err == nil
	tooLarge := HasStatus(err, http.StatusRequestEntityTooLarge)
	invalid := HasStatus(err, http.StatusBadRequest) && !strings.HasPrefix(err.Error(), WrongVersion)
	if !tooLarge && !invalid {
		err = failureOf(run)
	}
	if err != nil {
		return ran, permanent{fmt.Errorf("%w: %w", ErrRefused, err)}
	}
	return ran, nil
}

// ForeseeFailure returns an error if a dry run shows that a transaction would only cost its fee. It leaves
// refusals to the mempool, which also knows the pending transactions.
func ForeseeFailure(ctx context.Context, node *api.Client, raw []byte) error {
	run, _ := dryRun(ctx, node, raw) // without a dry run the payment goes on
	return failureOf(run)
}

func dryRun(ctx context.Context, node *api.Client, raw []byte) (api.Simulation, error) {
	ctx, cancel := env.WithTimeout(ctx, rehearsalMax)
	defer cancel()
	return node.Simulate(ctx, WithoutSignature(raw))
}

func failureOf(run api.Simulation) error {
	if run.Receipt.Failure == "" || !run.Current {
		return nil
	}
	run.Receipt.Events = nil // those of the fee, which is not paid
	return foreseenFailure{fmt.Errorf("nothing was sent, since a dry run has %v", run.Receipt)}
}

// foreseenFailure is that of a dry run's execution. Unlike a refusal, it counts only while the sender has
// nothing pending.
type foreseenFailure struct{ error }
