// Command kv is a replicated, linearizable map of strings, built on package service.
//
//	go run ./examples/kv [--consensus NAME]
//
// runs a tour in one process: it writes, compares and swaps, stops the leader, and reads from
// another member.
//
//	kv init DIR
//	kv serve --dir DIR --peers ID@HOST:PORT,... --http HOST:PORT [--consensus NAME] [--admin ID]
//
// runs one durable member with an HTTP API, which "kv serve --help" lists. The API has no
// authentication, so keep it on loopback or behind a proxy, whose public name goes into --http-host.
// docs/guides/operate-a-service.md shows a cluster and its operation.
package main
