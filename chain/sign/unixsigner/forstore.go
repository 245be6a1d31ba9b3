package unixsigner

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/fence"
	"github.com/synodkit/synod/store"
)

// ForStore returns a signer that also proves to an [ExclusiveHandler] that st is the validator's newest
// store. Each vote must be in st before it is signed. Any other handler causes no writes.
//
// A node calls this method of its key's signer, so a wrapper should have it too. For an engine of your own,
// call it once yourself, and use the result for all signatures: two results would refuse each other.
func (s Socket) ForStore(validator sign.PublicKey, st store.Store) sign.Signer {
	return provingSigner{s, fence.NewProver(st, validator)}
}

type provingSigner struct {
	socket Socket
	prover *fence.Prover
}

func (p provingSigner) Sign(ctx context.Context, d sign.Domain, content []byte) (sign.Signature, error) {
	status, signature, err := p.socket.post(ctx, "/sign", d, unproven, content)
	if status != http.StatusPreconditionRequired {
		return signature, err
	}
	err = p.prover.Prove(ctx, func(ctx context.Context, step fence.Step) (uint64, error) { return p.send(ctx, d, step) })
	if err != nil {
		return nil, err
	}
	_, signature, err = p.socket.post(ctx, "/sign", d, proven, content)
	return signature, err
}

func (p provingSigner) send(ctx context.Context, d sign.Domain, step fence.Step) (count uint64, _ error) {
	body, err := json.Marshal(step)
	if err != nil {
		return 0, err
	}
	status, answer, err := p.socket.post(ctx, "/step", d, "", body)
	if status == http.StatusConflict {
		return 0, fmt.Errorf("%w: %w: %v", sign.ErrSigner, fence.ErrRefused, err)
	}
	if err != nil {
		return 0, err
	}
	return strconv.ParseUint(string(answer), 10, 64)
}
