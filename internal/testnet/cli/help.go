package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/synodkit/synod/internal/testnet/folder"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/internal/testnet/up"
)

// addGroup adds commands under a heading of the help.
func addGroup(root *cobra.Command, title string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: title, Title: title + " Commands:"})
	for _, cmd := range commands {
		cmd.GroupID = title
	}
	root.AddCommand(commands...)
}

// shortenHelp makes the help of the bare command list only the commands. Its flags are those of up.
func shortenHelp(root *cobra.Command) {
	usual := root.HelpFunc()
	root.SetHelpFunc(func(cmd *cobra.Command, args []string) {
		if cmd != root {
			usual(cmd, args)
			return
		}
		out := root.OutOrStdout()
		fmt.Fprintf(out, "%s\n\nUsage: %s [command] [flags]\n", root.Short, root.Name())
		fmt.Fprintln(out, "Without a command, it runs up, and takes the flags of up.")
		for _, group := range append(root.Groups(), &cobra.Group{Title: "Additional Commands:"}) {
			fmt.Fprintf(out, "\n%s\n", group.Title)
			for _, sub := range root.Commands() {
				if sub.GroupID == group.ID && (sub.IsAvailableCommand() || sub.Name() == "help") {
					fmt.Fprintf(out, "  %-10s %s\n", sub.Name(), sub.Short)
				}
			}
		}
		fmt.Fprintf(out, "\nUse \"%s [command] --help\" for a command's flags and examples.\n", root.Name())
	})
}

// examples returns command lines, without the program's name, by the command in whose help they appear.
func (p *program) examples() map[string][]string {
	dir := p.app.Network()
	protocol := p.app.Defaults.Consensus
	all := map[string][]string{
		"up":         {"up --consensus " + protocol + " --nodes 4", "up --data-dir net --processes", "up --partition --until-block 30"},
		"scenario":   {"scenario faults.yaml", "scenario faults.yaml --simulate --runs 100"},
		"compare":    {"compare --consensus " + protocol + " --nodes 4,16"},
		"protocols":  {"protocols --nodes 4"},
		"dashboard":  {"dashboard 7700 7701 7702", "dashboard --listen :7800 http://node0:7700 http://node1:7700"},
		"init":       {"init --nodes 4 --consensus " + protocol, "init --consensus " + protocol + " --deploy compose --name shop --out net"},
		"node":       {"node --home " + dir + "/node0", "node --home " + dir + "/node0 --cors http://localhost:5173"},
		"signer":     {"signer --home vault"},
		"add-node":   {"add-node --node 7700"},
		"status":     {"status --node 7701"},
		"ready":      {"ready --node http://127.0.0.1:7701"},
		"settings":   {"settings", "settings --node 7701 --json"},
		"new":        {"new mychain", "new mychain --synod ~/src/synod"},
		"chain":      {"chain --from 1 --limit 5"},
		"block":      {"block latest", "block 12", "block 3fa91c07 --json"},
		"query":      {"query KEY --height 12"},
		"history":    {"history alice", "history alice --follow"},
		"validators": {"validators --json"},
		"light":      {"light alice", "light --height 12"},
		"keys":       {"keys new dora", "keys show alice --node 7700"},
		"tx":         {"tx show 3fa91c07", "tx submit signed.json --wait"},
		"store":      {"store checkpoint --node 7700 --out node0.checkpoint", "store verify --from node0.checkpoint"},
		"backup":     {"backup --out saved"},
		"bans":       {"bans --node 7701", "bans --lift 192.0.2.0/24"},
		"reset":      {"reset --home " + dir + " --yes"},
		"genesis": {
			"genesis prepare --home a --address /dns4/a.example/tcp/7600",
			"genesis assemble --consensus " + protocol + " a/" + home.ValidatorFile + " b/" + home.ValidatorFile, "genesis install --home a",
		},
	}
	for i, action := range p.app.Actions {
		flags := placeholderFlags(action)
		if i == 0 { // only the first action is meant to work on a new network
			flags = up.ExampleFlags(action, "bob")
		}
		line := "tx " + action.Name + " --from alice " + folder.ShellLine(append(flags, "--wait")...)
		all["tx"], all["tx "+action.Name] = append(all["tx"], line), []string{line}
	}
	return all
}

// completeHelp gives cmd and its subcommands their examples. Where a flag explains its default in
// words, it hides the zero value that stands for that default.
func completeHelp(cmd *cobra.Command, examples map[string][]string) {
	program, path, _ := strings.Cut(cmd.CommandPath(), " ")
	if lines := examples[path]; len(lines) > 0 {
		cmd.Example = "  " + program + " " + strings.Join(lines, "\n  "+program+" ")
	}
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if f.DefValue == "0s" && strings.Contains(f.Usage, "(default: ") {
			f.DefValue = "0"
		}
	})
	for _, sub := range cmd.Commands() {
		completeHelp(sub, examples)
	}
}
