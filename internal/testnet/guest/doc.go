// Package guest lends a node's libp2p host to an attachment, so that a protocol of the libp2p ecosystem runs
// on it unchanged. The attachment gets a host.Host of its own over the node's. That host remembers the handlers,
// streams, notifiees, emitters and subscriptions that it is given, and ends them with the attachment's scope.
//
// It guards against mistakes, and is no sandbox. A network.Conn is the node's own, so whoever closes one ends the
// node's sessions on it, until the node has dialled again.
//
// # Concurrency
//
// All methods are safe for concurrent use. Handlers and notifiees run on libp2p's goroutines.
//
// # Errors
//
// A refused call returns an error. If it has no result, it fails the scope instead, as a panic in a handler or
// a notifiee does. After the scope's end, calls with a result fail and the others do nothing.
//
// # Limits
//
// All guests of a host together have [StreamsPeerMax] streams with a peer in each direction. A further inbound
// one is reset, and a further outbound one is an error. A subscription that is not read for ten seconds fails the
// scope, since libp2p's event bus makes the node's new connections wait for it.
package guest
