package unixsigner

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/fence"
	"github.com/synodkit/synod/store"
)

// A node that can prove its store says in this header whether it has done so for the request.
const (
	storeHeader = "Synod-Store"
	unproven    = "unproven"
	proven      = "proven"
)

const stepBytesMax = 1 << 10

// ExclusiveHandler is a [Handler] that refuses a second or older copy of the validator's store. It signs
// in a domain that exclusive accepts only for the store that holds all earlier such signatures. Accept at
// least the kinds of votes and headers, and "member", with which a node starts. state must be durable,
// belong to this handler alone, and never be copied or rolled back with the node's store.
func ExclusiveHandler(key sign.PrivateKey, allow, exclusive func(sign.Domain) bool, state store.Store) http.Handler {
	e := exclusion{allow: allow, exclusive: exclusive, keeper: fence.NewKeeper(state, key.Public())}
	mux := signingMux(key, allow, e.admit)
	mux.HandleFunc("POST /step", e.step)
	return mux
}

type exclusion struct {
	allow, exclusive func(sign.Domain) bool
	keeper           *fence.Keeper
}

// admit returns an error, with its status, if the request must not get a signature.
func (e exclusion) admit(r *http.Request, d sign.Domain) (status int, _ error) {
	switch claim := r.Header.Get(storeHeader); {
	case claim == proven || !e.exclusive(d):
		return http.StatusOK, nil
	case claim == unproven:
		return http.StatusPreconditionRequired, errors.New("prove the store first")
	}
	claimed, err := e.keeper.Claimed(d.Genesis)
	if err != nil {
		return http.StatusServiceUnavailable, stateError(err)
	}
	if claimed {
		return http.StatusForbidden, errors.New("this signer serves a node that proves its store, and this caller does not: " +
			"stop it if it is a second copy; otherwise upgrade it, use Socket.ForStore in an engine of your own, or run the signer with --exclusive=false")
	}
	return http.StatusOK, nil
}

func (e exclusion) step(w http.ResponseWriter, r *http.Request) {
	var step fence.Step
	d, malformed := domainOf(r.URL.Query())
	err := json.NewDecoder(http.MaxBytesReader(w, r.Body, stepBytesMax)).Decode(&step)
	if malformed != nil || err != nil || step.To == "" || !e.allow(d) {
		http.Error(w, "want a domain that is allowed, and a step to a new token", http.StatusBadRequest)
		return
	}
	switch count, err := e.keeper.Accept(r.Context(), d.Genesis, step); {
	case errors.Is(err, fence.ErrRefused):
		http.Error(w, strings.TrimPrefix(err.Error(), fence.ErrRefused.Error()+": "), http.StatusConflict)
	case err != nil:
		http.Error(w, stateError(err).Error(), http.StatusServiceUnavailable)
	default:
		fmt.Fprint(w, count)
	}
}

func stateError(err error) error {
	return fmt.Errorf("the signer cannot keep its state, so repair its disk and restart it: %w", err)
}
