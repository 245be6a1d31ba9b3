package main

import (
	"github.com/synodkit/synod/examples/lifecycle/internal/lifechain"
	"github.com/synodkit/synod/examples/lifecycle/internal/lifeservice"
	"github.com/synodkit/synod/sim/lifecycle"
)

func main() {
	lifecycle.Main(append(lifeservice.Applications(), lifechain.Chain(), lifechain.Stake())...)
}
