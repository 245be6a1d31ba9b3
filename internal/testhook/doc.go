// Package testhook lets the module's tests replace the sockets of a libp2p host and the disk of a
// Pebble store.
//
// A configuration embeds [Packets] or [Disk] under an unexported alias. It thereby gains only an
// unexported method, so programs see no new name and cannot set a hook. The values are untyped, so
// that this package imports neither libp2p nor Pebble.
package testhook
