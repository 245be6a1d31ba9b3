package main

import (
	"github.com/synodkit/synod/internal/lifechain"
	"github.com/synodkit/synod/internal/lifeservice"
	"github.com/synodkit/synod/sim/lifecycle"
)

func main() {
	lifecycle.Main(append(lifeservice.Applications(), lifechain.Chain(), lifechain.Stake())...)
}
