package kvledgertest

import (
	"testing"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/node/kvledger"
)

const (
	validators = 4
	accounts   = 8
)

// Key returns the key with a number. Keys 0 to 3 are the validators, and keys 0 to 7 are the
// Accounts of a genesis that lists none.
func Key(i int) sign.PrivateKey { return nodetest.Key(i) }

func withAccounts(g kvledger.Genesis) kvledger.Genesis {
	if g.Accounts == nil {
		for i := range accounts {
			g.Accounts = append(g.Accounts, Key(i).Public())
		}
	}
	return g
}

// Chain is a chain without nodes, whose slots last one second.
type Chain[T any] struct {
	// These go into the Envelope of each transaction that Send or Queue signs.
	Fee     uint64
	Budget  uint32
	Expires int64

	*blocks
	app kvledger.App[T]
}

// New returns a chain at its genesis. It logs the cause of each failed transaction to t.
func New[T any](t testing.TB, app kvledger.App[T], g kvledger.Genesis) *Chain[T] {
	t.Helper()
	return attach(newBlocks(t, app.Genesis(withAccounts(g))), app)
}

// Restart returns c under another release, which takes its place. The release's Migrate runs when
// the chain reaches the upgrade. Each Chain signs for its own release, so until then send through c.
func Restart[T, Old any](c *Chain[Old], release kvledger.App[T]) *Chain[T] {
	c.t.Helper()
	return attach(c.blocks, release)
}

func attach[T any](b *blocks, app kvledger.App[T]) *Chain[T] {
	b.t.Helper()
	logging := app
	logging.OnFailure = b.logFailure
	b.open(logging, app)
	return &Chain[T]{Fee: app.DefaultFee, blocks: b, app: app}
}

// Send signs a transaction with the key's next nonce, and executes it in a new block. It returns the
// receipt, or the error by which a node would refuse the transaction.
func (c *Chain[T]) Send(key sign.PrivateKey, tx T) (kvledger.Receipt, error) {
	c.t.Helper()
	raw, err := c.sign(key, tx)
	if err != nil {
		return kvledger.Receipt{}, err
	}
	return c.Submit(raw)
}

// Queue is like Send, but keeps the transaction for the next block, as a mempool would. Commit makes
// that block and returns the receipts.
func (c *Chain[T]) Queue(key sign.PrivateKey, tx T) error {
	c.t.Helper()
	raw, err := c.sign(key, tx)
	if err != nil {
		return err
	}
	return c.enqueue(raw)
}

func (c *Chain[T]) sign(key sign.PrivateKey, tx T) ([]byte, error) {
	e := kvledger.Envelope{Genesis: c.genesis.Hash(), Key: key, Nonce: c.nextNonce(key), Fee: c.Fee, Budget: c.Budget, Expires: c.Expires}
	return c.app.Sign(e, tx)
}
