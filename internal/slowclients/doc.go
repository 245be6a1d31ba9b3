// Package slowclients keeps slow HTTP clients from holding all connections of a server.
//
// While all connections are taken, [Limit] closes the one whose client has kept the server waiting longest,
// for a request, a body or room to write. It closes none that has waited for less than a second, and none
// that waits for the server. Further clients wait in the backlog of the socket.
package slowclients
