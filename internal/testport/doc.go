// Package testport reserves loopback ports for tests whose servers stop and start again.
//
// The ports lie below the ephemeral range, so that no outgoing connection takes one while its server
// is down. They come in blocks, and a test holds a block by listening on its first port. Therefore
// two tests never get the same port, even in different processes.
//
// # Limits
//
// A program that does not use this package can still take a reserved port.
package testport
