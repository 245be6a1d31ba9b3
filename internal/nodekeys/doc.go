// Package nodekeys claims the keys that a chain node has in its store. The node calls it at its start, and
// so does a program that lets other code use the store before then.
package nodekeys
