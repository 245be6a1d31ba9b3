// Package dashboard serves the web page of a running network, and the routes that control a testnet.
//
// # Concepts
//
// The page polls GET /api/state, which is gathered from the nodes' own HTTP interfaces. Nothing is
// gathered while nobody looks, and all viewers share one result. The package knows no protocol and no
// ledger: conditions come from the nodes' health model, timelines from their rule tables, and pages
// from what the ledger says of itself. Without Config.Control there is no route that changes anything.
// With it, those routes work only below the path of Config.Secret, and the rest of the port is read-only.
//
// The page is plain ES modules, typed with JSDoc. page/main.js is the place to start reading.
// It sends to a kvledger chain with the module of package js, and the server only signs and forwards.
//
// # Concurrency
//
// A Dashboard may serve any number of requests at once.
//
// # Errors
//
// A failed request gets {"error": reason}. Requests from another machine, for a host name other
// than loopback, or from a page of another origin get status 403, unless the dashboard is public.
// So do commands without the secret.
//
// # Limits
//
// A request body has at most 256 KiB. A node that does not answer within two seconds keeps its last
// figures. The tree holds the last 24 blocks of each node, and abandoned forks of those heights.
package dashboard
