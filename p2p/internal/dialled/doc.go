// Package dialled lets mesh.Run tell its sessions how many peers it dials. A session sees only its own
// peer, so package relay could not know otherwise that some have yet to connect.
//
// # Concurrency
//
// Any task may call the functions.
//
// # Limits
//
// A session that mesh.Run has not started counts no dialled peer.
package dialled
