package secrets

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/synodkit/synod/internal/durable"
)

// IgnoreFile is the name of the file with Git's rules for a folder.
const IgnoreFile = ".gitignore"

// firstRules begins a new IgnoreFile. That file hides itself, or "git clean" and "git stash -u" would remove it and
// leave the secrets. A crash can leave a secret in a temporary file.
const firstRules = "# This folder holds private keys or other secrets.\n/" + IgnoreFile + "\n/" + durable.TempPrefix + "*\n"

// Create is [durable.Create] for a secret.
func Create(file string, content []byte) error {
	if err := HideFromGit(file); err != nil {
		return err
	}
	return durable.Create(file, content, 0o600)
}

// Replace is [durable.Replace] for a secret.
func Replace(file string, content []byte) error {
	if err := HideFromGit(file); err != nil {
		return err
	}
	return durable.Replace(file, content, 0o600)
}

// HideFromGit makes Git ignore a file or a directory, which need not exist yet. Its folder must exist.
// An IgnoreFile that is there keeps all its lines, and gets one more unless it has a rule for that name.
func HideFromGit(file string) error {
	rules := filepath.Join(filepath.Dir(file), IgnoreFile)
	if err := addRule(rules, filepath.Base(file)); err != nil {
		return fmt.Errorf("cannot keep %s out of Git: %w", file, err)
	}
	return nil
}

func addRule(file, name string) error {
	if _, err := os.Readlink(file); err == nil { // the rule would change another file, and hide nothing
		return fmt.Errorf("%s is a symbolic link, which Git does not follow: replace it with a file", file)
	}
	rules, err := os.ReadFile(file)
	addition := ruleFor(name) + "\n"
	switch {
	case errors.Is(err, fs.ErrNotExist):
		addition = firstRules + addition
	case err != nil:
		return err
	case hasRule(string(rules), name):
		return nil
	case len(rules) > 0 && rules[len(rules)-1] != '\n':
		addition = "\n" + addition
	}
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644) // appending loses no rule of another process
	if err != nil {
		return err
	}
	_, err = f.WriteString(addition)
	return errors.Join(err, f.Sync(), f.Close()) // the write of the secret syncs the folder
}

// ruleFor returns the pattern for a name. All keys share one, which also covers those that a user copies there.
func ruleFor(name string) string {
	if filepath.Ext(name) == ".key" {
		return "/*.key"
	}
	return "/" + strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`, ` `, `\ `).Replace(name)
}

// hasRule reports whether a line of an IgnoreFile matches a name in its folder. A line that begins with "!" counts,
// since its author wants to commit that file. A pattern that only Git understands costs a needless rule.
func hasRule(rules, name string) bool {
	for line := range strings.Lines(rules) {
		pattern := strings.TrimPrefix(strings.TrimRight(line, " \r\n"), "!")
		if matches, _ := path.Match(strings.TrimPrefix(pattern, "/"), name); matches {
			return true
		}
	}
	return false
}
