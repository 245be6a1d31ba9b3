package recommended

import (
	"maps"
	"slices"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/testnet/spec"
)

const (
	epochOption = "epoch-slots"

	noEpochs    = "0" // kvledger's default, which under a lottery stands for praosEpochs
	shortEpochs = "100"
	praosEpochs = "43200" // 10K/f slots, so that an epoch's stake and randomness are settled
)

// setEpochs makes weights change once per epoch, because every node keeps each block that changes
// them for ever. It does nothing if the author has chosen a length.
func setEpochs(l *spec.Ledger[kvledger.State, kvledger.Tx], protocols catalog.Catalog) {
	i := slices.IndexFunc(l.Options, func(f spec.Field) bool { return f.Name == epochOption })
	if i < 0 || l.Options[i].Default != noEpochs {
		return
	}
	l.Options = slices.Clone(l.Options)
	l.Options[i].Default = shortEpochs
	l.Options[i].Help = "delay changes of weight by two epochs of so many slots, by default " + praosEpochs + " under Praos"

	options := map[string]spec.Args{}
	maps.Copy(options, l.Defaults.ProtocolOptions)
	builtIn := builtin.Catalog().Names()
	for _, e := range protocols {
		switch {
		case e.Name == "praos" || e.Name == "grandpa-praos":
			options[e.Name] = withDefault(options[e.Name], epochOption, praosEpochs)
		case (e.Traits.Forks || e.Traits.Gadget) && !slices.Contains(builtIn, e.Name): // it may be a lottery too
			options[e.Name] = withDefault(options[e.Name], epochOption, noEpochs)
		}
	}
	l.Defaults.ProtocolOptions = options
}
