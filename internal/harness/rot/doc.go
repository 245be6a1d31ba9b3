// Package rot damages the files of an open pebble store, for tests of what runs on it.
package rot
