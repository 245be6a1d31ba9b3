// Package ownguard finds out which keys of an open Pebble store a Store value uses, through any wrappers,
// and remembers the keys that a program guards against older copies by itself.
//
// A wrapper may rename keys, and nothing obliges it to say so. Two such wrappers need two generation files,
// but a wrapper that only counts writes must keep the file of its store. So a guard reads [ProbeKey] through the
// wrappers, and the store's error says under which name that key has arrived. Nothing is written.
//
// A wrapper that encodes whole keys, or that replaces the error, gives no [Place].
package ownguard
