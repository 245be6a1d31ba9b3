package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/internal/testnet/folder"
	"github.com/synodkit/synod/node/light"
)

// certificatePause is the time between requests for a certificate that lags behind its block.
const certificatePause = 100 * time.Millisecond

type verifiedEntry struct {
	Key   string `json:"key"`
	Value string `json:"value"`
	Found bool   `json:"found"`
}

// lightCheck verifies one answer of a node that may lie.
type lightCheck struct {
	app     *app.App
	node    *api.Client
	client  *light.Client
	genesis chain.Genesis
	height  chain.BlockNo // 0 for the node's tip
	result  *verified
}

// run fills in the result, and returns the certificate that proves it.
func (l lightCheck) run(ctx context.Context, o lightOptions, account string) (light.Certificate, error) {
	switch {
	case o.query != "":
		query, _ := resolveNames(folder.OpenWallet(l.app, o.home), o.query)
		return l.entry(ctx, query)
	case o.tx != "":
		return l.receipt(ctx, o.tx)
	case account == "":
		return l.client.Verify(ctx, l.height)
	}
	address, err := folder.OpenWallet(l.app, o.home).Address(account)
	if err != nil {
		return light.Certificate{}, err
	}
	return l.account(ctx, address)
}

func (l lightCheck) account(ctx context.Context, address string) (light.Certificate, error) {
	if l.app.Verify == nil {
		return light.Certificate{}, errors.New("this ledger has no proofs")
	}
	return l.checkProof(ctx, "/proof/", address, func(b chain.Block, proof []byte) error {
		has, err := l.app.Verify(l.genesis, b, address, proof)
		l.result.Account = &api.Account{Address: address, Balance: has.Balance, Next: has.Next}
		return err
	})
}

func (l lightCheck) entry(ctx context.Context, key string) (light.Certificate, error) {
	if l.app.VerifyQuery == nil {
		return light.Certificate{}, errors.New("this ledger has no proofs of queries")
	}
	return l.checkProof(ctx, "/query-proof/", key, func(b chain.Block, proof []byte) error {
		value, found, err := l.app.VerifyQuery(l.genesis, b, key, proof)
		l.result.Entry = &verifiedEntry{key, value, found}
		return err
	})
}

// receipt takes only the height from the node, and the receipt from the certified block.
func (l lightCheck) receipt(ctx context.Context, hash string) (c light.Certificate, _ error) {
	var id chain.Hash
	if err := id.UnmarshalText([]byte(hash)); err != nil {
		return c, fmt.Errorf("--tx is %.80q, want all %d hexadecimal digits of a hash", hash, 2*len(id))
	}
	t, err := l.node.TxFromNode(ctx, id)
	if err != nil || t.Block == nil {
		return c, cmp.Or(err, fmt.Errorf("the node names no block: %s", txText(t, "")))
	}
	if c, err = l.awaitCertificate(ctx, t.Block.Height); err == nil {
		l.result.Receipt, err = l.app.Result(c.Block, id)
	}
	return c, err
}

// checkProof asks a second time if the proof does not fit the final block. The first may be for a block
// that the node has since rolled back.
func (l lightCheck) checkProof(ctx context.Context, route, key string, verify func(chain.Block, []byte) error) (light.Certificate, error) {
	c, proof, err := l.fetchProof(ctx, route, key)
	if err != nil {
		return c, err
	}
	invalid := verify(c.Block, proof)
	if invalid == nil {
		return c, nil
	}
	l.height = c.Height()
	c, proof, err = l.fetchProof(ctx, route, key)
	if err != nil {
		return c, fmt.Errorf("%w; asking again: %w", invalid, err)
	}
	return c, verify(c.Block, proof)
}

func (l lightCheck) fetchProof(ctx context.Context, route, key string) (c light.Certificate, _ []byte, _ error) {
	proof, err := api.Get[api.Proof](ctx, l.node, fmt.Sprintf("%s%s?height=%d", route, url.PathEscape(key), l.height))
	switch {
	case err != nil:
	case proof.Height == 0:
		err = errors.New("the node has no block yet")
	case l.height > 0 && proof.Height != uint64(l.height):
		err = fmt.Errorf("--height %d: the node has answered for height %d", l.height, proof.Height)
	default:
		c, err = l.awaitCertificate(ctx, proof.Height)
	}
	return c, proof.Proof, err
}

func (l lightCheck) awaitCertificate(ctx context.Context, height uint64) (light.Certificate, error) {
	for {
		c, err := l.client.Verify(ctx, chain.BlockNo(height))
		if !errors.Is(err, light.ErrNotFound) || env.Sleep(ctx, certificatePause) != nil {
			return c, err
		}
	}
}
