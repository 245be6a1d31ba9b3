package api

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/stm"
)

// ErrDuplicate says that the node has the same transfer already, or is just taking it.
var ErrDuplicate = errors.New("api: the node has this transfer already")

// SubmitNew is like Submit, but returns [ErrDuplicate] for a transfer that is pending or included.
// Two payments with equal accounts, amount, fee and nonce are one transfer, which pays once; of
// concurrent calls with it, at most one succeeds. To repeat a call that got no answer, use Submit.
func (c *Client) SubmitNew(ctx context.Context, raw []byte) (chain.Hash, error) {
	res, err := c.sendWithHeader(ctx, http.MethodPost, "/tx", raw, http.Header{"If-None-Match": {"*"}})
	if err != nil {
		return chain.Hash{}, err
	}
	var r Receipt
	err = c.decode(res, "/tx", &r)
	if res.StatusCode == http.StatusPreconditionFailed {
		err = fmt.Errorf("%w: %v", ErrDuplicate, chain.HashOf(raw))
	}
	return r.Hash, err
}

func (h *handler) submitNew(ctx context.Context, raw []byte) (chain.Hash, error) {
	id := chain.HashOf(raw)
	if _, taken := h.submitting.LoadOrStore(id, nil); taken {
		return id, ErrDuplicate
	}
	defer h.submitting.Delete(id)
	t, err := stm.Query(ctx, func(tx *stm.Tx) Tx { return h.node.Tx(tx, id) })
	if err != nil {
		return id, err
	}
	if t.Stage == Queued || t.Stage == Pending || t.Stage == Included {
		return id, ErrDuplicate
	}
	return h.node.Submit(ctx, raw)
}
