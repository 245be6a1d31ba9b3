// Package damage lets a program recognize a corrupt store without importing the storage engine, and say
// how its kind of node recovers from one.
package damage
