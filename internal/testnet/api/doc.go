// Package api is a testnet node's HTTP interface: the types of its answers, the handler that gives them, and a client. It is the
// testnet's own, for people, scripts and load generators; nodes talk to each other over libp2p alone.
//
// # Routes
//
// Each is a [Route], from which the list at / and the description at /openapi.json derive.
//
// A request with a query that is not understood is 400. Whatever is not answered as asked has a body {"error": reason}.
//
// # Concurrency
//
// A handler and a [Client] may be used by any number of goroutines. What one answer says is of one moment: it is read in one transaction.
//
// # Errors
//
// A client's calls return a *[StatusError] for an answer other than the one asked for, and an error that names the node for what is no answer of one.
//
// # Limits
//
// Of a server made by [NewServer]: headers, bodies, and the time to read and to answer a request. Of a handler: requests under way (256), lists of blocks
// under way (8) and subscribers (1,024), each 503 above that and a few spare places for other addresses;
// blocks (1,000) and transfers (20,000) in a list, which then ends early; 50 events a
// second to a subscriber, who is dropped when one cannot be written within 10 s. Of a client: 16 MiB an answer, or 64 MiB one with blocks; 64 KiB an event.
// A submission counts once its body has arrived, each probe has places of its own, and a route computes four answers at a time.
package api
