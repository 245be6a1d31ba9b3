package up

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/synodkit/synod/internal/testnet/cluster"
	"github.com/synodkit/synod/internal/testnet/dashboard"
	layout "github.com/synodkit/synod/internal/testnet/display"
	"github.com/synodkit/synod/internal/testnet/folder"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// banner opens the dashboard, and says what is running, where to look, and how to send a first transaction.
func (n *network) banner(ctx context.Context, s *registry.Scope, out io.Writer) error {
	r, where := n.run, "in memory"
	if r.options.DataDir != "" || r.options.Processes {
		where = "in " + r.home.Dir
	}
	secret, notKept := dashboard.KeepSecret(r.home.Dir)
	page, err := n.serveDashboard(s, secret)
	if err != nil {
		return err
	}
	nodes, err := stm.Query(ctx, n.cluster.Nodes)
	if err != nil {
		return err
	}
	count, keys := fmt.Sprint(len(nodes), " nodes"), "random keys"
	if len(nodes) == 1 {
		count = "1 node"
	}
	if seed, ok := r.home.Seed(); ok {
		keys = "keys from --seed " + seed
	}
	fmt.Fprintf(out, "%s, slots of %v, genesis %s, consensus %s, %s, chains %s\n",
		count, r.home.Genesis.SlotLength, short(r.home.Genesis.Hash()), r.protocol.Name, keys, where)
	for _, v := range nodes {
		if v.State == cluster.Stopped {
			fmt.Fprintf(out, "%s is added later\n", v.Name)
			continue
		}
		place := v.Address
		if v.PID != 0 {
			place = fmt.Sprintf("process %d %s", v.PID, place)
		}
		fmt.Fprintf(out, "%s %s/status %s\n", v.Name, v.URL, place)
	}
	fmt.Fprintf(out, "\ndashboard %s\n", page)
	if notKept != nil {
		fmt.Fprintf(out, "the next run will have another link, since its secret cannot be stored: %v\n", notKept)
	}
	first, err := stm.Query(ctx, func(tx *stm.Tx) cluster.Handle { return n.cluster.Handle(tx, 0) })
	if first == nil || r.home.Dir == "" || len(r.home.Accounts) == 0 || len(r.app.Actions) == 0 {
		return err
	}
	fmt.Fprintln(out, "\naccounts")
	var balances []uint64
	for _, a := range r.home.Accounts {
		has, err := first.Account(ctx, r.app.Address(a.Key.Public()))
		if err != nil {
			return err
		}
		if r.out.forPeople {
			fmt.Fprintf(out, "  %-6s %s %s\n", layout.Escape(a.Name), cmp.Or(r.app.ChecksumAddress(has.Address), has.Address), layout.Number(has.Balance))
		} else {
			fmt.Fprintf(out, "  %-6s %s %d\n", a.Name, has.Address, has.Balance)
		}
		balances = append(balances, has.Balance)
	}
	advice, payer, payee := r.firstPayment(balances)
	_, err = fmt.Fprintf(out, "\n%s\n  %s\nand ask for a balance\n  %s\n\n", advice, r.suggestion(nodes[0].URL, payer, payee), r.balanceCommand(nodes[0].URL, payee))
	return err
}

// firstPayment chooses the parties of the suggested transaction by the balances of the named accounts.
// The payer is the first of the richer accounts, so that a few payments do not change the suggestion.
func (r *run) firstPayment(balances []uint64) (advice, payer string, payee home.Account) {
	accounts, most := r.home.Accounts, slices.Max(balances)
	// If this run has made the first state and that funds nobody, the ledger has no tokens and needs none.
	if fromFile := r.options.Data.Path != ""; most == 0 && (r.existed || fromFile) {
		advice = "these accounts hold no tokens: if the chain needs some, copy a holder's key to " + home.AccountFile(Absolute(r.home.Dir), "HOLDER")
		if _, err := os.Stat(filepath.Join(r.home.NodeDir(0), home.StateFile)); err == nil || fromFile {
			return advice + ", and try this", "HOLDER", accounts[0]
		}
		// Nothing shows that there are other holders, so the command must work on a ledger without tokens.
		return advice + ", and try this with HOLDER as --from", accounts[0].Name, accounts[1%len(accounts)]
	}
	i := max(0, slices.IndexFunc(balances, func(balance uint64) bool { return balance > most/2 }))
	return "try this in another terminal", accounts[i].Name, accounts[(i+1)%len(accounts)]
}

// balanceCommand returns a command that shows the balance of the suggested payee.
func (r *run) balanceCommand(url string, payee home.Account) string {
	if r.out.forPeople {
		return CommandLine("keys", "show", payee.Name, "--home", Absolute(r.home.Dir), "--node", url)
	}
	args := []string{"keys", "show", r.app.Address(payee.Key.Public()), "--node", url}
	if home.Exists(r.app.Network()) { // the default --home may be another network's
		args = append(args, "--home", Absolute(r.home.Dir))
	}
	return CommandLine(args...)
}

// suggestion returns a command that sends the ledger's first kind of transaction.
func (r *run) suggestion(url, payer string, payee home.Account) string {
	action := r.app.Actions[0]
	args := []string{"tx", action.Name, "--home", Absolute(r.home.Dir), "--node", url, "--from", payer}
	args = append(args, ExampleFlags(action, payee.Name)...)
	return CommandLine(append(args, "--wait")...)
}

// ExampleFlags returns a flag and a value for each required field of an action.
func ExampleFlags(action spec.Action, account string) (args []string) {
	examples := map[spec.Kind]string{spec.Address: account, spec.Number: "1", spec.Text: "TEXT"}
	for _, f := range action.Fields {
		if f.Kind == spec.Address && f.Example == "bob" { // as in every kvledger, although bob may be the payer or not exist
			f.Example = account
		}
		if f.Required() {
			args = append(args, "--"+f.Name, cmp.Or(f.Example, examples[f.Kind]))
		}
	}
	return args
}

// Absolute returns a path that is valid in any directory, if the working directory is known.
func Absolute(path string) string {
	absolute, _ := filepath.Abs(path)
	return cmp.Or(absolute, path)
}

// CommandLine returns a shell command that runs this program from any directory.
func CommandLine(args ...string) string {
	return folder.ShellLine(append(invocation(), args...)...)
}

func invocation() []string {
	self, err := os.Executable()
	if err != nil || filepath.Base(os.Args[0]) == os.Args[0] { // found on PATH
		return []string{os.Args[0]}
	}
	// The executable of "go run" has a long name, and may be gone when this command has ended.
	info, ok := debug.ReadBuildInfo()
	if ok && strings.Contains(self, "go-build") && info.Main.Version == "(devel)" &&
		strings.HasPrefix(info.Path, info.Main.Path) && !strings.HasSuffix(self, ".test") {
		return []string{"go", "-C", Absolute("."), "run", info.Path}
	}
	return []string{self}
}
