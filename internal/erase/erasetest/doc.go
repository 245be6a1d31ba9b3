// Package erasetest checks the functions that erase the type parameters of a Config.
package erasetest
