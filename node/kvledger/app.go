package kvledger

import (
	"context"
	"reflect"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/testnet/spec"
)

// App is one version of an application whose transactions have type T. Name and Execute are required.
//
// T is a struct. If all its fields are pointers to structs, each is one kind of transaction, and
// Execute sees exactly one that is not nil. Otherwise T is the only kind, named "send". The fields
// must suit chain.Marshal. Their tags `flag`, `help` and `default` describe their flags.
type App[T any] struct {
	// Name names the program and its networks: lower-case letters, digits and hyphens.
	Name string
	// Execute runs a transaction in a block.
	Execute func(c *Context, tx T) error
	// Charge takes c.Fee from c.Sender. It runs on admission to the mempool and again before Execute,
	// with a tenth of the budget. An error refuses the transaction. Without it, fees must be 0.
	Charge func(c *Context) error

	// Init fills the tables of a chain that does not start from an export. It runs whenever a node
	// starts, and cannot change the validators.
	Init func(c *Context, g Genesis) error
	// Begin runs before the transactions of each block. While it fails, no block can be made.
	Begin func(c *Context) error
	// Punish runs once for a present or former validator that has signed conflicting messages.
	// Afterwards that key cannot gain weight. Without it, evidence stays out of the chain.
	Punish func(c *Context, offender sign.PublicKey) error

	// Budget bounds the work of one transaction; the default is 10,000. A read costs 1, a write 2, and
	// adding or removing a key 8 more. Each 256 bytes of a value cost 1. A block takes no further
	// transaction once it has spent 25 budgets. Init, Begin and Migrate have no budget.
	Budget uint32

	// Version numbers the rules, from 0. Any change to what a block does needs the next version.
	Version uint32
	// Migrate converts the state of the version before. It runs first in this version's first block,
	// which holds no transactions. While it fails, that block cannot be made.
	Migrate func(c *Context) error
	// UpgradeAt is that block's height if the operators have agreed on it outside the chain, instead
	// of by [Context.Upgrade]. Nodes of the version before then need node.Config.HaltAt one below it.
	UpgradeAt chain.BlockNo
	// Previous is the App of the version before. With it, this program can be deployed ahead of the
	// upgrade and can replay older blocks. Chains with forks need it until the upgrade is K blocks deep.
	Previous Release

	// The remaining fields have no effect on blocks.

	// Balance returns the balance that the account commands and routes show.
	Balance func(c *Context, account sign.PublicKey) uint64
	// DefaultFee is the fee of generated load and the default of --fee.
	DefaultFee uint64
	// OnFailure gets the cause of each failed execution, with the stack of a panic.
	OnFailure func(tx chain.Hash, cause error)
}

// Release is an [App] of any transaction type.
type Release interface {
	Genesis(g Genesis) []byte
	Open(ctx context.Context, n spec.Node) (node.Config[State, Tx], error)
	erased() *rules
}

// Envelope is what a transaction is signed with.
type Envelope struct {
	Genesis chain.Hash
	Key     sign.PrivateKey
	Nonce   uint64 // counts the key's transactions from 0
	Fee     uint64
}

// Sign returns a transaction for this version of the application. Its ID is chain.HashOf of the result.
func (a App[T]) Sign(e Envelope, tx T) ([]byte, error) { return signValue(a.erased(), e, &tx) }

// Genesis returns the Ledger field of the genesis of a chain that starts with this version.
func (a App[T]) Genesis(g Genesis) []byte { return encodeGenesis(a.Version, g) }

// Open returns the ledger's part of a node's configuration. It needs n.Genesis and n.Store, and
// n.Lottery under Praos and BABE. It writes only to import n.State; call Engine.InitStore before that.
// State sync runs under ctx.
func (a App[T]) Open(ctx context.Context, n spec.Node) (node.Config[State, Tx], error) {
	return open(ctx, a.erased(), n)
}

// Spec describes the application to package testnet. Clients can query the given tables: "names/alice"
// is one entry, "names" the first hundred, and "names:alice" a hundred from that key on. "@version" is
// the chain's version and its scheduled upgrade. Spec panics if the App or a table is not valid.
//
// If an upgrade changes a table's value type, give both declarations, the newer one first. Otherwise
// the values before the upgrade are shown as strings in CBOR's diagnostic notation.
func (a App[T]) Spec(tables ...Queryable) spec.Ledger[State, Tx] { return newSpec(a.erased(), tables) }

func (a App[T]) erased() *rules {
	r := &rules{
		txType: reflect.TypeFor[T](), name: a.Name, charge: a.Charge, init: a.Init, begin: a.Begin, punish: a.Punish,
		budget: int64(a.Budget), version: a.Version, migrate: a.Migrate, upgradeAt: a.UpgradeAt,
		balance: a.Balance, defaultFee: a.DefaultFee, onFailure: a.OnFailure,
	}
	if a.Execute != nil {
		r.execute = func(c *Context, tx any) error { return a.Execute(c, *tx.(*T)) }
	}
	if a.Previous != nil {
		r.previous = a.Previous.erased()
	}
	return r
}
