// Package rejoin lets mesh.Run take back the peers that a shared libp2p host has dropped.
//
// Such a host keeps the connection, so the peer sees no reason to dial again. If it only serves, it
// opens no stream either, and would stay out for good.
//
// A network embeds [Hook] under an unexported alias. It thereby gains only an unexported method, so
// programs see no new name.
//
// # Concurrency
//
// A Hook is set before its network is shared. The methods of [Peers] are safe for concurrent use.
package rejoin
