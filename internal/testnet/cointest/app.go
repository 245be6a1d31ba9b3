package cointest

import (
	"github.com/synodkit/synod/examples/testnet/core"
	"github.com/synodkit/synod/internal/testnet/app"
)

// App returns a new application, which the caller may change. Its networks have round-robin leaders,
// so that a test gets blocks from any one node, and init makes three of them.
//
//go:noinline
func App() *app.App {
	l := core.Spec()
	l.Defaults.Consensus, l.Defaults.InitNodes = "leaderschedule", 3
	a, err := app.New(l)
	if err != nil {
		panic(err)
	}
	return a
}
