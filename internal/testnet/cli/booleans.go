package cli

import (
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
)

// booleanField is the flag of a spec.Field with Boolean set. The ledger judges any text that is no boolean.
type booleanField string

// Set implements pflag.Value.
func (b *booleanField) Set(text string) error {
	if value, err := strconv.ParseBool(text); err == nil {
		text = strconv.FormatBool(value)
	}
	*b = booleanField(text)
	return nil
}

// String implements pflag.Value.
func (b *booleanField) String() string { return string(*b) }

// Type implements pflag.Value.
func (*booleanField) Type() string { return "bool" }

// joinBooleans turns "--buy false" into "--buy=false", since pflag never gives a boolean the next word.
func joinBooleans(root *cobra.Command, args []string) []string {
	cmd, _, _ := root.Find(args) // running the command reports the error
	args = slices.Clone(args)
	for i := 0; i+1 < len(args) && args[i] != "--"; i++ {
		name, isFlag := strings.CutPrefix(args[i], "--")
		flag := cmd.Flags().Lookup(name)
		if !isFlag || flag == nil {
			continue
		}
		switch _, boolean := flag.Value.(*booleanField); {
		case boolean && isBooleanValue(args[i+1]):
			args = slices.Replace(args, i, i+2, args[i]+"="+args[i+1])
		case flag.NoOptDefVal == "":
			i++ // its value may look like a flag
		}
	}
	return args
}

// isBooleanValue includes the JSON of a pointer to a boolean.
func isBooleanValue(word string) bool {
	_, err := strconv.ParseBool(strings.TrimSpace(word))
	return err == nil || word == "null"
}
