package decimal

import (
	"regexp"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/synodkit/synod/internal/grouping"
)

// Flags makes every integer flag of cmd and its subcommands ignore leading zeros, and take commas
// as [grouping.Remove] does. The explicit prefixes 0x, 0o and 0b keep their meaning. Call it after all
// flags are defined.
func Flags(cmd *cobra.Command) {
	integer := regexp.MustCompile(`^u?int\d*$`)
	wrap := func(f *pflag.Flag) {
		if integer.MatchString(f.Value.Type()) {
			f.Value = value{f.Value}
		}
	}
	cmd.Flags().VisitAll(wrap)
	cmd.PersistentFlags().VisitAll(wrap)
	for _, sub := range cmd.Commands() {
		Flags(sub)
	}
}

type value struct{ pflag.Value }

// Set parses text without its commas and leading zeros.
func (v value) Set(text string) error {
	text, err := grouping.Remove(text)
	if err != nil {
		return err
	}
	return v.Value.Set(regexp.MustCompile(`^([+-]?)(?:0_?)+(\d[\d_]*)$`).ReplaceAllString(text, "$1$2"))
}
