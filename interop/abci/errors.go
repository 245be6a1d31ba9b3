package abci

import (
	"errors"

	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/interop/abci/internal/socket"
)

var (
	// ErrConfig says that the configuration or the genesis is invalid, or does not match the store.
	ErrConfig = errors.New("abci: configuration")

	// ErrUnsupported is wrapped with the name of a call, route, key type, transport or protocol.
	ErrUnsupported = blocks.ErrUnsupported

	// ErrApplication says that the application has failed, is unreachable or has broken the protocol.
	ErrApplication = socket.ErrApplication

	// ErrValidatorUpdate says that the application has returned invalid validators. The block is not
	// committed, and is executed again at the next start.
	ErrValidatorUpdate = blocks.ErrValidatorUpdate

	// ErrSnapshot says that a peer's offer, proof or chunk was rejected. It goes to Config.Report, and
	// state sync goes on with other peers.
	ErrSnapshot = errors.New("abci: snapshot rejected")
)
