package usage

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
)

// editsMax is by how many letters a typo may differ from a command. Two swapped letters count as two.
const editsMax = 2

// unknownCommand returns an error if a command that has run was given a word in the place of a subcommand.
// It assumes that a command with subcommands takes no arguments.
func unknownCommand(cmd *cobra.Command) error {
	words := cmd.Flags().Args() // after a bad flag, those before it
	if cmd.Name() == "help" && cmd.Parent() == cmd.Root() {
		cmd, words, _ = cmd.Root().Find(words) // it returns how far it got, also with an error
	}
	if len(words) == 0 || !cmd.HasAvailableSubCommands() {
		return nil
	}
	if found, _, _ := cmd.Find(words[:1]); found != cmd { // cobra passes over a command after --help
		return nil
	}
	unknown := fmt.Sprintf("unknown command %.80q", words[0])
	if cmd.HasParent() {
		unknown += " for " + cmd.CommandPath()
	}
	if names := nearest(cmd, words[0]); len(names) > 0 {
		return fmt.Errorf("%s (did you mean %s?)", unknown, strings.Join(names, " or "))
	}
	var all []string
	for _, sub := range cmd.Commands() {
		if sub.IsAvailableCommand() {
			all = append(all, sub.Name())
		}
	}
	return fmt.Errorf("%s (there are: %s)", unknown, strings.Join(all, ", "))
}

// nearest returns the subcommands that begin with a word, or else those that differ least from it.
func nearest(cmd *cobra.Command, word string) []string {
	// With as many edits as the word has letters, any short command would match.
	for edits := range min(editsMax+1, len(word)) {
		cmd.SuggestionsMinimumDistance = edits
		if names := cmd.SuggestionsFor(word); len(names) > 0 {
			return names
		}
	}
	return nil
}
