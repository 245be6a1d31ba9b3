// Package decimal makes the integer flags of a command read 010 as ten, and 1,000,000 as a million.
// The flag libraries follow Go's syntax, in which a leading zero means octal.
package decimal
