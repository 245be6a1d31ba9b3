package folder

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/node/testnet/spec"
)

// Wallet is the keys in a network's directory: the named accounts, and each node's validator key
// under the node's name. In a signer's directory the validator key is named "leader".
type Wallet struct {
	App *app.App
	Dir string

	Version *uint32                                     // to sign for; nil leaves that to App.Offline
	Decrypt func(home.Account) (sign.PrivateKey, error) // without it, an encrypted key cannot sign

	// Typed says that a person has typed the arguments. Scripts pay new accounts by addresses that they have
	// computed or stored, so CheckRecipients would refuse their correct payments.
	Typed bool
}

// OpenWallet returns the wallet of a network's directory, or of the network that a node's folder is in.
func OpenWallet(a *app.App, dir string) Wallet {
	if _, err := home.AccountNames(dir); err != nil && home.IsNode(dir) && home.Exists(filepath.Join(dir, "..")) {
		dir = filepath.Join(dir, "..")
	}
	return Wallet{App: a, Dir: dir}
}

// ForNode returns the wallet that signs for the version in force at a node.
func (w Wallet) ForNode(ctx context.Context, n *api.Client) (Wallet, error) {
	if len(w.App.Earlier) == 0 {
		return w, nil
	}
	l, err := api.Get[app.Ledger](ctx, n, "/ledger")
	if l.Schema != nil {
		w.Version = &l.Version
	}
	return w, err
}

// action returns the action with a name. The empty name stands for the first.
func (w Wallet) action(name string) (spec.Action, error) {
	actions, owner := w.App.Actions, "this ledger"
	if w.Version != nil {
		actions = w.App.ActionsOf(*w.Version)
		owner = fmt.Sprintf("version %d of this ledger", *w.Version)
	}
	for _, action := range actions {
		if action.Name == name || name == "" {
			return w.offline(action), nil
		}
	}
	return spec.Action{}, fmt.Errorf("%s has no action %.80q", owner, name)
}

// offline returns the action that App.Offline chooses, unless the version is known.
func (w Wallet) offline(action spec.Action) spec.Action {
	if w.Version != nil || w.App.GenesisVersion == nil {
		return action
	}
	g, err := home.ReadGenesis(w.Dir)
	if err != nil { // Draft reports it
		return action
	}
	return w.App.Offline(action, g)
}

func (w Wallet) secret(k Key) (sign.PrivateKey, error) {
	switch {
	case !home.IsEncrypted(k.Key):
		return k.Key, nil
	case w.Decrypt == nil:
		return sign.PrivateKey{}, errors.New("it is encrypted: send with the tx command")
	}
	return w.Decrypt(k.Account)
}

// Key is a named key.
type Key struct {
	home.Account
	Address string
	File    string
}

// keyFiles returns the names and files of the keys, accounts first, and why no accounts can be listed.
func (w Wallet) keyFiles() (names, files []string, err error) {
	names, err = home.AccountNames(w.Dir)
	for _, name := range names {
		files = append(files, home.AccountFile(w.Dir, name))
	}
	for _, dir := range w.folders() {
		if c, err := home.ReadConfig(dir); err == nil && c.LeaderKey != "" && c.Signer == "" {
			names, files = append(names, c.Name), append(files, home.KeyPath(dir, c.LeaderKey))
		}
	}
	own := filepath.Join(w.Dir, home.LeaderFile)
	if _, missing := os.Stat(own); missing == nil && !slices.Contains(files, own) {
		names = append(names, "leader")
		files = append(files, own)
		err = nil
	}
	return names, files, err
}

// Names returns, by address, a name that [Wallet.Address] takes for each key that can be read.
func (w Wallet) Names() map[string]string {
	byAddress := map[string]string{}
	taken := map[string]bool{} // an account hides a node
	add := func(name, address string) {
		if address != "" && !taken[name] && byAddress[address] == "" {
			byAddress[address] = name
		}
		taken[name] = true
	}
	names, files, _ := w.keyFiles() // a directory without keys has no names
	for i, name := range names {
		var address string
		if secret, err := home.ReadKey(files[i]); err == nil {
			address = w.App.Address(secret.Public())
		}
		add(name, address)
	}
	for _, dir := range w.folders() {
		if c, err := home.ReadConfig(dir); err == nil && c.Signer != "" {
			add(c.Name, w.externalAddress(c.Name))
		}
	}
	return byAddress
}

// Key returns the key with a name or address. Other keys may be unreadable.
func (w Wallet) Key(id string) (Key, error) {
	address, _ := w.App.ParseAddress(id) // empty for a name
	names, files, err := w.keyFiles()
	for i, name := range names {
		secret, err := home.ReadKey(files[i])
		switch {
		case err != nil && name == id:
			return Key{}, err
		case err == nil && (name == id || w.App.Address(secret.Public()) == address):
			return Key{home.Account{Name: name, Key: secret}, w.App.Address(secret.Public()), files[i]}, nil
		}
	}
	if w.externalAddress(id) != "" {
		return Key{}, fmt.Errorf("a signer holds the key of %s: use --from leader with the signer's --home", id)
	}
	return Key{}, cmp.Or(err, fmt.Errorf("%s has no key %.80q (there are: %s)", w.Dir, id, strings.Join(names, ", ")))
}

// folders returns the directories that may be a node's.
func (w Wallet) folders() []string {
	nodes, _ := home.NodeDirs(w.Dir) // home.AccountNames says why the directory cannot be read
	return append(nodes, w.Dir)
}

// externalAddress returns the address of a named node whose key a signer holds, or "".
func (w Wallet) externalAddress(name string) string {
	for _, dir := range w.folders() {
		var public sign.PublicKey
		if c, err := home.ReadConfig(dir); err == nil && c.Name == name && c.Signer != "" && public.UnmarshalText([]byte(c.Leader)) == nil {
			return w.App.Address(public)
		}
	}
	return ""
}

// genesisAddress returns the address of the validator that has a name by its place in the genesis, or "".
func (w Wallet) genesisAddress(name string) string {
	if !home.IsNodeName(name) { // the genesis may be large
		return ""
	}
	g, _ := home.ReadGenesis(w.Dir) // a wallet may have none yet
	for i, raw := range g.Keys {
		if key, err := sign.ParsePublicKey(raw); err == nil && home.NodeName(i) == name {
			return w.App.Address(key)
		}
	}
	return ""
}

// Address returns the ledger's form of an address, and the address of a key's name. The validators of the genesis
// have the names that nodes show for them, also in a wallet without their folders.
func (w Wallet) Address(id string) (string, error) {
	address, err := w.App.ParseAddress(id)
	if err == nil {
		return address, nil
	}
	if w.App.MeantAsChecksumAddress(id) {
		return "", fmt.Errorf("%.80q: %w", id, err)
	}
	key, keyErr := w.Key(id)
	if keyErr != nil {
		_, noAccount := os.Lstat(home.AccountFile(w.Dir, id)) // an account hides a node, even if it is unreadable
		if address := cmp.Or(w.externalAddress(id), w.genesisAddress(id)); address != "" && noAccount != nil {
			return address, nil
		}
		return "", fmt.Errorf("%.80q is neither an address nor the name of a key: %w; %w", id, err, keyErr)
	}
	return key.Address, nil
}

// Draft is a checked transaction that lacks only its nonce.
type Draft struct {
	From Key

	action  spec.Action
	request spec.Request
	given   spec.Args // as typed, without defaults
}

// Draft checks a transaction. The sender and each address among the arguments may be the name of a key.
func (w Wallet) Draft(action, from string, args spec.Args) (d Draft, err error) {
	if d.action, err = w.action(action); err != nil {
		return d, err
	}
	if d.From, err = w.Key(from); err != nil {
		return d, fmt.Errorf("--from: %w", err)
	}
	d.given = args
	if args, err = w.checkArgs(d.action, args); err != nil {
		return d, err
	}
	g, err := home.ReadGenesis(w.Dir)
	if err != nil {
		return d, fmt.Errorf("--home: %w", err)
	}
	secret, err := w.secret(d.From)
	if err != nil {
		return d, fmt.Errorf("the key of %s: %w", d.From.Name, err)
	}
	d.request = spec.Request{Genesis: g.Hash(), Ledger: g.Ledger, Key: secret, Args: args}
	return d, nil
}

// checkArgs returns a checked value for each field of an action, with addresses in place of names.
func (w Wallet) checkArgs(action spec.Action, args spec.Args) (_ spec.Args, err error) {
	for _, name := range slices.Sorted(maps.Keys(args)) {
		known := slices.ContainsFunc(action.Fields, func(f spec.Field) bool { return f.Name == name })
		if !known && w.Version != nil { // the command has the flags of all versions
			return nil, fmt.Errorf("unknown field %.80q in version %d of this ledger, for which the command signs", name, *w.Version)
		}
	}
	args = maps.Clone(args)
	for _, f := range action.Fields {
		if value, given := args[f.Name]; given && f.Kind == spec.Address {
			if args[f.Name], err = w.Address(value); err != nil {
				return nil, fmt.Errorf("--%s: %w", f.Name, err)
			}
		}
	}
	return w.App.CheckActionWithNames(action, args, w.Address)
}

// inEachVersion returns what a draft's command signs for each version of the ledger, with that version's
// fields and defaults.
func (w Wallet) inEachVersion(d Draft) (all []Draft) {
	for _, action := range slices.Concat(w.App.Actions, w.App.EarlierActions()) {
		if action.Name != d.action.Name {
			continue
		}
		given := maps.Clone(d.given)
		maps.DeleteFunc(given, func(name, _ string) bool {
			return !slices.ContainsFunc(action.Fields, func(f spec.Field) bool { return f.Name == name })
		})
		if args, err := w.checkArgs(action, given); err == nil {
			d.action = action
			d.request.Args = args
			all = append(all, d)
		}
	}
	return all
}

// Sign returns the encoded transaction with a nonce.
func (d Draft) Sign(nonce uint64) ([]byte, error) {
	d.request.Nonce = nonce
	return d.action.Sign(d.request)
}

// SameNetwork returns the status of a node, which must have the genesis in dir.
func SameNetwork(ctx context.Context, n *api.Client, dir string) (api.Status, error) {
	g, err := home.ReadGenesis(dir)
	if err != nil {
		return api.Status{}, fmt.Errorf("--home: %w", err)
	}
	s, err := n.Status(ctx)
	if err == nil && s.Genesis != g.Hash() {
		err = fmt.Errorf("--node is of another network: its genesis is %v, the one in %s is %v", s.Genesis, dir, g.Hash())
	}
	return s, err
}
