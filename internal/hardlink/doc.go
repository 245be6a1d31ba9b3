// Package hardlink gives a finished file its name without replacing another file, and explains why
// some file systems cannot do that.
package hardlink
