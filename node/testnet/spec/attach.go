package spec

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"

	"github.com/libp2p/go-libp2p/core/host"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/store"
)

// Attachment describes what one call of [Ledger.Attach] has added.
type Attachment struct {
	Name    string
	Options []Field
}

// Attached is what an attachment gets from the node that starts it. docs/attach.md has the rules.
type Attached[S, X any] struct {
	Name    string // of the node
	Genesis chain.Genesis
	Node    *node.Node[S, X]
	Network p2p.Network

	Store  store.Store  // the attachment's own keys, which the node's store has below "app/NAME/"
	Logger *slog.Logger // names the node and the attachment
	// Routes is served below /app/NAME/ on all of the node's HTTP ports, also the public ones, from the return
	// of the start function until the scope ends. Its patterns leave that prefix out.
	Routes *http.ServeMux

	Key sign.PrivateKey // the validator's, as in [Node]
	Provided
}

// Provided is the part of [Attached] that comes from package testnet.
type Provided struct {
	// Options has a checked value for each of the attachment's options.
	Options Args

	// AccountKey belongs to this attachment on this node, also on a full node. It follows from the node's host
	// key and the attachment's name. The commands up, scenario and init fund its account.
	AccountKey sign.PrivateKey
	// Send makes the payment with a name, once: it signs one of the ledger's actions with AccountKey, as the tx
	// command would, and stores the transaction under the name. A repeat, also after a restart, returns the same
	// hash and pays nothing more. The name has 1 to 256 bytes, and is never forgotten.
	//
	// Send returns once the node's pool or a block has the transaction. Several tasks may call it at once.
	// See [ErrOtherPayment] and the errors beside it.
	Send func(ctx context.Context, name, action string, args Args) (chain.Hash, error)

	// Libp2p returns the node's libp2p host, for a protocol such as gossipsub or a DHT. Give it the attachment's
	// scope: all that is registered on the result ends with that, and its Close leaves the node's host open.
	// The error wraps [ErrNoLibp2p] in a simulation, on a sentry, and on a validator behind sentries.
	Libp2p func(s *registry.Scope) (host.Host, error)
}

// ErrNoLibp2p is wrapped with the reason why [Provided.Libp2p] returns no host.
var ErrNoLibp2p = errors.New("this node gives its attachments no libp2p host")

// Host is what a program that runs nodes gives to their named attachments. Package testnet implements it.
type Host interface {
	// Provide returns the options and the account of an attachment.
	Provide(attachment string) Provided
	// Mount serves the routes of an attachment until s ends.
	Mount(attachment string, s *registry.Scope, routes http.Handler) error
}

// Attach returns a copy of l whose nodes also run an attachment: the program's own tasks, protocols and routes.
// Each node calls start once it runs, and again after the attachment has failed. start begins its tasks in
// the scope, and returns the sessions that the node runs with its peers.
//
// The name consists of lower-case letters, digits and hyphens, and differs from those of the other attachments.
// The attachment's data, routes and account depend on it. Each option becomes a flag --NAME.OPTION.
//
// Attach wraps l.Open, so set that first.
//
//go:noinline
func (l Ledger[S, X]) Attach(
	name string, start func(context.Context, *registry.Scope, Attached[S, X]) ([]mesh.Session, error), options ...Field,
) Ledger[S, X] {
	// This method is not inlined, or each program would compile the closures below several times.
	if l.Open == nil || start == nil {
		panic("spec: Ledger.Attach needs a start function, and a ledger that has its Open")
	}
	described, open := Attachment{name, options}, l.Open
	l.Attachments = append(slices.Clip(l.Attachments), described)
	l.Open = func(ctx context.Context, on Node) (node.Config[S, X], error) {
		cfg, err := open(ctx, on)
		run := func(ctx context.Context, s *registry.Scope, n *node.Node[S, X], network p2p.Network) ([]mesh.Session, error) {
			host, own, logger := described.surroundings(&on)
			routes := http.NewServeMux()
			sessions, err := start(ctx, s, Attached[S, X]{
				Name: on.Name, Genesis: on.Genesis, Node: n, Network: network, Key: on.Key,
				Store: own, Logger: logger, Routes: routes, Provided: host.Provide(name),
			})
			if err != nil {
				return nil, err
			}
			return sessions, host.Mount(name, s, routes)
		}
		cfg.Attachments = append(slices.Clip(cfg.Attachments), node.Attachment[S, X]{Name: name, Start: run})
		return cfg, err
	}
	return l
}

// surroundings returns the host, the store and the log of an attachment on a node. It is apart from the
// generic Attach, so that programs do not compile it again.
//
//go:noinline
func (a *Attachment) surroundings(on *Node) (Host, store.Store, *slog.Logger) {
	logger := cmp.Or(on.Logger, slog.Default()).With("attachment", a.Name)
	return cmp.Or[Host](on.Host, noHost{a}), store.Under(on.Store, "app/"+a.Name+"/"), logger
}

// noHost stands in for a Node.Host that is nil.
type noHost struct{ attachment *Attachment }

// Provide implements Host.
func (h noHost) Provide(string) Provided {
	options := Args{}
	for _, f := range h.attachment.Options {
		options[f.Name] = f.Default
	}
	return Provided{
		Options: options,
		Send: func(context.Context, string, string, Args) (chain.Hash, error) {
			return chain.Hash{}, errors.New("spec: the attachment has no account, because Node.Host is nil")
		},
		Libp2p: func(*registry.Scope) (host.Host, error) { return nil, fmt.Errorf("%w: Node.Host is nil", ErrNoLibp2p) },
	}
}

// Mount implements Host.
func (noHost) Mount(string, *registry.Scope, http.Handler) error { return nil }
