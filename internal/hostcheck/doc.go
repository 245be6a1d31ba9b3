// Package hostcheck keeps web pages away from a private HTTP server. A page whose own
// name resolves to the server's address counts as the same origin (DNS rebinding), and only the Host
// header of its requests gives it away.
//
// # Limits
//
// The check is no authentication, since any program but a browser chooses its Host freely.
package hostcheck
