// Package timeslice gives the lengths of the turns that a node grants to sources of data which it can
// verify only at the end. Turns grow, so an honest transfer of any length finishes.
package timeslice
