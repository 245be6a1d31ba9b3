package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"

	"github.com/spf13/cobra"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/display"
	"github.com/synodkit/synod/internal/testnet/folder"
	"github.com/synodkit/synod/internal/testnet/home"
)

// unnamed stands for the name of an address whose key is not in the wallet.
const unnamed = "-"

// keyLine is a named key as keys shows it: never the secret.
type keyLine struct {
	Name    string  `json:"name"`
	Address string  `json:"address"`
	Balance *uint64 `json:"balance,omitempty"`
	Next    *uint64 `json:"next_nonce,omitempty"`

	Encrypted   bool   `json:"encrypted,omitempty"`
	Checksummed string `json:"checksum_address,omitempty"`

	outcome string // the first line of its page, if the command has changed the key
}

func (p *program) keyLineOf(a home.Account) keyLine {
	k := p.keyLineAt(p.app.Address(a.Key.Public()))
	k.Name = a.Name
	k.Encrypted = home.IsEncrypted(a.Key)
	return k
}

// keyLineAt returns the line of an address that has no name.
func (p *program) keyLineAt(address string) keyLine {
	return keyLine{Name: unnamed, Address: address, Checksummed: p.app.ChecksumAddress(address)}
}

func (k keyLine) String() string {
	s := fmt.Sprintf("%s %s", k.Name, k.Address)
	if k.Balance != nil {
		s += fmt.Sprintf(" balance %d next nonce %d", *k.Balance, *k.Next)
	}
	if k.Encrypted {
		s += " encrypted"
	}
	return s
}

func (k keyLine) page() *display.Page {
	page := new(display.Page)
	if k.outcome != "" {
		page.Line("%s", k.outcome)
	}
	if k.Name != unnamed {
		page.Whole("Name", k.Name)
	}
	if k.Balance != nil {
		page.Field("Balance", display.Number(*k.Balance))
		page.Field("Next nonce", fmt.Sprint(*k.Next))
	}
	page.Whole("Address", cmp.Or(k.Checksummed, k.Address))
	if k.Checksummed != "" {
		page.Whole("In hex", k.Address)
	}
	page.Field("Encrypted", yesOrNothing(k.Encrypted))
	return page
}

func yesOrNothing(yes bool) string {
	if yes {
		return "yes"
	}
	return ""
}

func keysPage(keys []keyLine) *display.Page {
	page := new(display.Page)
	if len(keys) == 0 {
		page.Line("There are no keys.")
	}
	var rows [][]string
	for _, k := range keys {
		rows = append(rows, []string{k.Name, cmp.Or(k.Checksummed, k.Address), yesOrNothing(k.Encrypted)})
	}
	page.Table([]string{"Name", "Address", "Encrypted"}, rows)
	return page
}

func (p *program) newKeys() *cobra.Command {
	var dir string
	var asJSON bool
	cmd := &cobra.Command{Use: "keys", Short: "Create, list, show and encrypt account keys", RunE: oneOfSeveral}
	p.homeFlag(cmd.PersistentFlags(), &dir)
	cmd.PersistentFlags().BoolVar(&asJSON, "json", false, "print JSON")
	cmd.AddCommand(
		&cobra.Command{
			Use: "list", Short: "List names and addresses", Args: noArguments,
			RunE: func(*cobra.Command, []string) error { return p.listKeys(dir, asJSON) },
		},
		p.newKeysNew(&dir, &asJSON),
		p.newKeysEncrypt(&dir, &asJSON),
		p.newKeysDecrypt(&dir, &asJSON),
		p.newKeysShow(&dir, &asJSON),
		p.newKeysConsent(&dir, &asJSON),
	)
	return cmd
}

func (p *program) newKeysNew(dir *string, asJSON *bool) *cobra.Command {
	cmd := &cobra.Command{Use: "new NAME", Short: "Generate a key and save it under a name", Args: exactlyOne("name")}
	encrypt := cmd.Flags().Bool("encrypt", false, "encrypt it with a passphrase; --passphrase-file implies this")
	source := p.passphraseFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		w := folder.OpenWallet(p.app, *dir)
		_, err := home.ReadGenesis(w.Dir)
		beforeLaunch := errors.Is(err, fs.ErrNotExist)
		switch {
		case beforeLaunch && (!cmd.Flags().Changed("home") || *dir == ""):
			return fmt.Errorf("%w; name the directory for the key with --home", err)
		case err != nil && !beforeLaunch:
			return err
		}
		p.warnOfHiddenNodes(w.Dir, args[0])
		a, err := home.NewAccountAs(w.Dir, args[0], func(a home.Account) (sign.PrivateKey, error) {
			if *encrypt || cmd.Flags().Changed(source.flag) {
				return source.encrypt(cmd.Context(), a)
			}
			return a.Key, nil
		})
		if err != nil {
			return err
		}
		if beforeLaunch {
			p.warn("%s belongs to no network yet: copy the network's %s into it before you send a transaction", w.Dir, home.GenesisFile)
		}
		k := p.keyLineOf(a)
		k.outcome = "Created a key."
		return show(p.stdout, k, *asJSON)
	}
	return cmd
}

func (p *program) newKeysShow(dir *string, asJSON *bool) *cobra.Command {
	var url string
	cmd := &cobra.Command{
		Use: "show (NAME | ADDRESS)", Short: "Show an address and, with --node, its balance and next nonce", Args: exactlyOne("name"),
		RunE: func(cmd *cobra.Command, args []string) error {
			w := folder.OpenWallet(p.app, *dir)
			k, err := p.findKeyLine(w, args[0])
			if err != nil {
				return err
			}
			if url != "" {
				network := cmp.Or(w.Dir, ".")
				if !cmd.Flags().Changed("home") && !home.Exists(network) {
					network = ""
				}
				held, err := askAccount(cmd.Context(), network, url, k.Address)
				if err != nil {
					return err
				}
				k.Balance, k.Next = &held.Balance, &held.Next
			}
			return show(p.stdout, k, *asJSON)
		},
	}
	cmd.Flags().StringVar(&url, "node", "", "URL of a node to ask")
	return cmd
}

// findKeyLine returns the line of a key in the wallet, or else of any address.
func (p *program) findKeyLine(w folder.Wallet, id string) (keyLine, error) {
	key, keyErr := w.Key(id)
	if keyErr == nil {
		return p.keyLineOf(key.Account), nil
	}
	address, err := p.app.ParseAddress(id)
	switch {
	case err == nil:
		return p.keyLineAt(address), nil
	case p.app.MeantAsChecksumAddress(id):
		return keyLine{}, fmt.Errorf("%.80q: %w", id, err)
	}
	return keyLine{}, keyErr
}

// askAccount asks a node of the network in dir, or of any network if dir is empty.
func askAccount(ctx context.Context, dir, url, address string) (account api.Account, err error) {
	err = withNode(url, func(n *api.Client) (err error) {
		if dir != "" {
			if _, err := folder.SameNetwork(ctx, n, dir); err != nil {
				return err
			}
		}
		account, err = n.Account(ctx, address)
		return err
	})
	return account, err
}

// warnOfHiddenNodes only warns, because an account may have a node's name.
func (p *program) warnOfHiddenNodes(dir string, accounts ...string) {
	for _, name := range home.HidingNodes(dir, accounts) {
		p.warn("the account %q hides the key of a node with that name, which then needs its address", name)
	}
}

func (p *program) listKeys(dir string, asJSON bool) error {
	w := folder.OpenWallet(p.app, dir)
	all, err := home.Accounts(w.Dir)
	if err != nil && len(all) == 0 {
		return err
	} else if err != nil {
		p.warn("%s", oneLine(err))
	}
	lines, names := []keyLine{}, []string{}
	for _, a := range all {
		names = append(names, a.Name)
		lines = append(lines, p.keyLineOf(a))
	}
	p.warnOfHiddenNodes(w.Dir, names...)
	if asJSON {
		return json.NewEncoder(p.stdout).Encode(lines)
	}
	if display.ForPeople(p.stdout) {
		return keysPage(lines).Print(p.stdout)
	}
	for _, l := range lines {
		if _, err := fmt.Fprintln(p.stdout, l); err != nil {
			return err
		}
	}
	return nil
}
