// Command client asks a node of the rollup for the statement of an account. With --genesis it also gets and
// checks a certificate of the statement's block. It runs no chain, and knows no handshake.
//
//	client --dial /ip4/127.0.0.1/tcp/PORT/p2p/ID --account ADDRESS [--genesis net/genesis.cbor]
package main
