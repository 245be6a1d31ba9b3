package folder

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/internal/testnet/replica"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/recovery"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/store/pebble"
)

// Place is a node's folder and, if it has one, its separate data directory.
type Place struct{ Home, Data string }

func (p Place) flags() []string {
	if p.Data == "" {
		return []string{"--home", p.Home}
	}
	return []string{"--home", p.Home, "--data-dir", p.Data}
}

// WithWayOut adds the commands that help to an error that says that the node lost data.
func WithWayOut(err error, a *app.App, at Place) error {
	if errors.Is(err, node.ErrDiverged) {
		return fmt.Errorf("%w; the store is intact: start the node again with the ledger that the others run; "+
			"but if the network was restored without this node, keep the node stopped until it is restored too", err)
	}
	if errors.Is(err, host.ErrDiverged) {
		restore := ShellLine(append([]string{a.Name, "store", "restore"}, at.flags()...)...)
		return fmt.Errorf("%w; its final blocks are not the network's, so take the release that the others run, and run: %s --replace --node <URL of a member that you trust>", err, restore)
	}
	for _, loss := range []error{
		recovery.ErrStale, store.ErrRestored, store.ErrRestoreIncomplete, pebble.ErrCorrupt, home.ErrNoStore,
		node.ErrStoreLost, raft.ErrDataLost, host.ErrDataLost,
	} {
		if !errors.Is(err, loss) {
			continue
		}
		if misplaced := CheckPlace(at); misplaced != nil {
			return misplaced
		}
		where := ""
		if last := LastEndpoints(at.Home).Data; last != "" && DataElsewhere(at.Home) == "" {
			where = " (it was in " + last + ": is that mounted?)"
		}
		at.Data = cmp.Or(at.Data, DataElsewhere(at.Home))
		advice, restorable := wayBack(a, at)
		if errors.Is(err, pebble.ErrCorrupt) { // the db/ that the node last ran with is the damaged one
			return fmt.Errorf("%w; %s", err, advice)
		}
		otherwise := "; otherwise, "
		if restorable {
			otherwise = ", or "
		}
		return fmt.Errorf("%w; put back the db/ that the node last ran with%s%s%s", err, where, otherwise, advice)
	}
	return err
}

// WithUser adds the process's user and the remedies to an error that denies access to a file. A container has
// no shell in which to look that user up, and even its root is refused without capabilities.
func WithUser(err error) error {
	user := os.Getuid()
	if user < 0 || !deniesFile(err) { // Windows has no such number
		return err
	}
	return fmt.Errorf("%w; this process runs as user %d: make that user the owner of the files, with access to them, "+
		"or change the user of the service or container", err, user)
}

func deniesFile(err error) bool {
	if mistake, ok := errors.AsType[*home.ConfigError](err); ok { // it keeps only the text of a key file's error
		return strings.Contains(mistake.Problem, fs.ErrPermission.Error())
	}
	onFile, ok := errors.AsType[*fs.PathError](err) // a privileged port has another remedy
	return ok && errors.Is(onFile, fs.ErrPermission)
}

// wayBack says what to do if a node's store is gone for good, and whether that is to restore it.
func wayBack(a *app.App, at Place) (advice string, restorable bool) {
	name, _ := home.ReadConsensus(at.Home) // without a name, store restore gives the advice
	if name == "" && at.Data != "" {
		name, _ = home.ReadConsensus(at.Data)
	}
	config, _ := home.ReadConfig(at.Home)
	entry, _ := a.Protocols.Lookup(name) // likewise with an unknown one
	if err := CheckRestorable(name, entry.Traits, config.Standby); err != nil && config.Leader != "" {
		return err.Error(), false
	}
	restore := ShellLine(append([]string{a.Name, "store", "restore"}, at.flags()...)...)
	return "run: " + restore + " --node <URL of a running member> --replace", true
}

// withRemedies names the commands that repair a node which cannot catch up by itself.
func withRemedies(cfg replica.Config, at Place) replica.Config {
	command := func(words ...string) string {
		return "stop the node and run: " + ShellLine(slices.Concat([]string{cfg.App.Name}, words, at.flags())...)
	}
	cfg.CatchUp.PinRemedy = command("node") + " --join-block <URL of a node that you trust>"
	cfg.CatchUp.RestoreRemedy = command("store", "restore") + " --replace --node <URL of a member that you trust>"
	cfg.CatchUp.SentryRemedy = "stop the sentry and run there: " + ShellLine(cfg.App.Name, "store", "restore") +
		" --home <its folder> --replace --from <the file of store checkpoint>"
	return cfg
}

// ShellLine returns a line that a POSIX shell splits into these words.
func ShellLine(words ...string) string {
	words, plain := slices.Clone(words), regexp.MustCompile(`^[\w@%+=:,./-]+$`)
	for i, word := range words {
		if !plain.MatchString(word) {
			words[i] = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
		}
	}
	return strings.Join(words, " ")
}
