package home

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/durable"
)

// AccountNames returns the sorted names of the accounts below a network's directory.
func AccountNames(dir string) ([]string, error) {
	entries, err := os.ReadDir(filepath.Join(dir, accountsFolder))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s has no accounts: give --home a directory that up, init or keys new has written: %w", dir, err)
	}
	var names []string
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), durable.TempPrefix) { // left by a crash in RewriteKey
			continue
		}
		if name, isKey := strings.CutSuffix(e.Name(), keySuffix); isKey && !strings.HasPrefix(name, "._") { // macOS keeps attributes in such files
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names, err
}

// Accounts returns the accounts whose keys can be read, and the errors of the others.
func Accounts(dir string) (readable []Account, failed error) {
	names, failed := AccountNames(dir)
	for _, name := range names {
		key, err := ReadKey(AccountFile(dir, name))
		failed = errors.Join(failed, err)
		if err == nil {
			readable = append(readable, Account{name, key})
		}
	}
	return readable, failed
}

// NewAccount draws a key and keeps it under a name that must be free.
func NewAccount(dir, name string) (Account, error) {
	if _, err := ReadGenesis(dir); err != nil {
		return Account{}, err
	}
	return NewAccountAs(dir, name, func(a Account) (sign.PrivateKey, error) { return a.Key, nil })
}

// NewAccountAs is like NewAccount, but needs no genesis, and keeps the key only in the form that convert returns.
func NewAccountAs(dir, name string, convert func(Account) (sign.PrivateKey, error)) (Account, error) {
	if err := CheckName(name); err != nil {
		return Account{}, err
	}
	key, err := Params{}.key("", "")
	if err == nil {
		key, err = convert(Account{name, key})
	}
	if err != nil {
		return Account{}, err
	}
	file := AccountFile(dir, name)
	if err := durable.MakeDir(filepath.Dir(file)); err != nil {
		return Account{}, err
	}
	return Account{name, key}, writeKey(file, key)
}

// HidingNodes returns the account names that hide the key of a node in dir, or of one that may be
// added. It reads each node's configuration once.
func HidingNodes(dir string, names []string) (hiding []string) {
	nodes := map[string]bool{}
	folders, _ := NodeDirs(dir) // a new network has none
	for _, folder := range append(folders, dir) {
		if c, err := ReadConfig(folder); err == nil {
			nodes[c.Name] = true
		}
	}
	for _, name := range names {
		if nodes[name] || IsNodeName(name) {
			hiding = append(hiding, name)
		}
	}
	return hiding
}
