package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/synodkit/synod/internal/grouping"
	"github.com/synodkit/synod/node/testnet/spec"
)

// reservedFlags cannot be the names of a ledger's options. The list must not grow, since existing ledgers
// may use any other name. A flag that is not listed gives way to the ledger's, and gets displacedPrefix.
const reservedFlags = `accounts base-port block-interval consensus consensus-timeout dashboard-port data-dir deploy depth
	discover first-start for full-nodes hosts http-port image json kill-restart load log-level name nodes otlp out p2p-port
	partition pprof processes retain runs seed simulate slot snapshot-every transport until-block`

const (
	displacedPrefix = "synod-"
	displacedTo     = "displaced" // annotates a ledger's flag with the new name of the flag that gave way
)

// fieldFlags defines a flag for each field, after the command's own. It returns a function that reads
// those that were given.
func (p *program) fieldFlags(cmd *cobra.Command, fields []spec.Field) func() spec.Args {
	f := cmd.Flags()
	for _, field := range fields {
		switch own := f.Lookup(field.Name); {
		case own == nil:
			f.AddFlag(flagOf(field))
		case slices.Contains(strings.Fields(reservedFlags), field.Name):
			p.invalid = fmt.Errorf("the ledger's field %s has the name of a flag of %s", field.Name, cmd.Name())
		default:
			displaced := *own
			for f.Lookup(displaced.Name) != nil {
				displaced.Name = displacedPrefix + displaced.Name
			}
			f.AddFlag(&displaced)
			*own = *flagOf(field) // pflag cannot remove a flag
			own.Annotations = map[string][]string{displacedTo: {displaced.Name}}
		}
	}
	return func() spec.Args {
		args := spec.Args{}
		for _, field := range fields {
			if flag := f.Lookup(field.Name); flag.Changed {
				args[field.Name] = flag.Value.String()
			}
		}
		return args
	}
}

func flagOf(field spec.Field) *pflag.Flag {
	var f pflag.FlagSet
	switch {
	case field.Kind == spec.Number:
		preset, _ := grouping.Remove(field.Default) // App.CheckArgs reports a faulty default
		f.Uint64(field.Name, spec.Args{field.Name: preset}.Number(field.Name), field.Help)
	case field.Boolean:
		f.VarPF(new(booleanField(field.Default)), field.Name, "", field.Help).NoOptDefVal = "true"
	default:
		f.String(field.Name, field.Default, field.Help)
	}
	return f.Lookup(field.Name)
}

// ownFlagGiven is f.Changed for a flag that may have given way to one of the ledger.
func ownFlagGiven(f *pflag.FlagSet, name string) bool { return f.Changed(ownFlagName(f, name)) }

// ownFlagName returns the present name of such a flag.
func ownFlagName(f *pflag.FlagSet, name string) string {
	if flag := f.Lookup(name); flag != nil && flag.Annotations[displacedTo] != nil {
		return ownFlagName(f, flag.Annotations[displacedTo][0])
	}
	return name
}
