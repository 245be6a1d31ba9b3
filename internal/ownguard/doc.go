// Package ownguard remembers that a program guards an open Pebble store against older copies by itself,
// so that node.Start adds no second guard.
//
// The store embeds a [Mark] under an unexported alias. The mark thereby ends with the open store, and
// programs see no new name. Any other store has no mark, and [Set] ignores it.
package ownguard
