package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/display"
	"github.com/synodkit/synod/internal/testnet/folder"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/node/testnet/spec"
)

const versionFlag = "app-version"

// drafter reads the flags of an action.
type drafter struct {
	action, from string
	args         func() spec.Args
	wallet       func() (folder.Wallet, error) // has a Version only if a flag gives one
}

// draftFlags gives cmd the flags of an action.
func (p *program) draftFlags(cmd *cobra.Command, action spec.Action) *drafter {
	d := &drafter{action: action.Name}
	var dir string
	var version uint32
	p.homeFlag(cmd.Flags(), &dir)
	cmd.Flags().StringVar(&d.from, "from", "", "name or address of the key that signs")
	_ = cmd.MarkFlagRequired("from")
	cmd.Use += " --from NAME"
	if len(p.app.Earlier) > 0 {
		offline := "the newest"
		if p.app.GenesisVersion != nil {
			offline = "that of the genesis"
		}
		cmd.Flags().Uint32Var(&version, versionFlag, 0, "sign for this version (default: the node's, or offline "+offline+")")
	}
	source := p.passphraseFlag(cmd)
	d.args = p.actionFlags(cmd, action)
	d.wallet = func() (folder.Wallet, error) {
		w := folder.OpenWallet(p.app, dir)
		w.Typed = display.IsTerminal(p.stdout) && isShellJob()
		w.Decrypt = func(a home.Account) (sign.PrivateKey, error) { return source.decrypt(cmd.Context(), a) }
		if ownFlagGiven(cmd.Flags(), versionFlag) {
			if p.app.Earlier[version] == nil && p.app.Earlier[version-1] == nil { // the newest follows an earlier one
				return w, fmt.Errorf("--%s is %d, but this program lacks that version", versionFlag, version)
			}
			w.Version = &version
		}
		return w, nil
	}
	return d
}

// draft asks the node at url for the version in force, unless url is empty.
func (d *drafter) draft(ctx context.Context, url string) (folder.Wallet, folder.Draft, error) {
	w, err := d.wallet()
	if err == nil && w.Version == nil && url != "" {
		err = withNode(url, func(n *api.Client) (err error) {
			w, err = w.ForNode(ctx, n)
			return err
		})
	}
	if err != nil {
		return w, folder.Draft{}, err
	}
	draft, err := w.Draft(d.action, d.from, d.args())
	return w, draft, err
}

// actionFlags defines the flags that an action has in any version. The help shows those of the given one.
// The function that reads them warns of addresses that are no keys.
func (p *program) actionFlags(cmd *cobra.Command, action spec.Action) func() spec.Args {
	fields := slices.Clone(action.Fields)
	required := slices.DeleteFunc(slices.Clone(fields), func(f spec.Field) bool { return !f.Required() })
	cmd.Use = strings.Join(append([]string{cmd.Use}, placeholderFlags(action)...), " ")
	for _, earlier := range p.app.EarlierActions() {
		if earlier.Name == action.Name {
			fields = mergeFields(fields, earlier.Fields)
			required = slices.DeleteFunc(required, func(f spec.Field) bool { return !slices.Contains(earlier.Fields, f) })
		}
	}
	args := p.fieldFlags(cmd, fields)
	for _, f := range required { // Wallet.Draft checks the others
		_ = cmd.MarkFlagRequired(f.Name)
	}
	for _, f := range fields[len(action.Fields):] {
		_ = cmd.Flags().MarkHidden(f.Name)
	}
	return func() spec.Args {
		given := args()
		for _, address := range p.app.Unspendable(action, given) {
			p.warn("nobody can spend from %s, which is no usable Ed25519 public key: check it for a typing mistake", address)
		}
		return given
	}
}

// placeholderFlags returns a flag and a placeholder, such as NUMBER, for each required field of an action.
func placeholderFlags(action spec.Action) (args []string) {
	for _, f := range action.Fields {
		if f.Required() {
			args = append(args, "--"+f.Name, strings.ToUpper(cmp.Or(string(f.Kind), "name")))
		}
	}
	return args
}

// mergeFields extends fields so that their flags also take the values of the earlier ones.
func mergeFields(fields, earlier []spec.Field) []spec.Field {
	for _, old := range earlier {
		switch i := slices.IndexFunc(fields, func(f spec.Field) bool { return f.Name == old.Name }); {
		case i < 0:
			fields = append(fields, old)
		case fields[i].Kind != old.Kind:
			fields[i].Kind = spec.Text
		}
	}
	return fields
}
