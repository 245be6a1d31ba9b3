package cointest

import (
	"github.com/synodkit/synod/examples/testnet/core"
	"github.com/synodkit/synod/internal/testnet/app"
)

// App returns a new application, which the caller may change.
//
//go:noinline
func App() *app.App {
	a, err := app.New(core.Spec())
	if err != nil {
		panic(err)
	}
	return a
}
