package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/internal/testnet/passphrase"
	"github.com/synodkit/synod/node/testnet/spec"
)

// passphraseSource reads a passphrase from a file, or else from the terminal.
type passphraseSource struct {
	flag, file string
	fallback   string // a file from the environment
	prompts    io.Writer
	cipher     spec.KeyCipher
}

func (p *program) passphraseFlag(cmd *cobra.Command) *passphraseSource {
	s := &passphraseSource{flag: "passphrase-file", fallback: os.Getenv(passphrase.FileVariable), prompts: p.stderr, cipher: p.app.KeyCipher}
	cmd.Flags().StringVar(&s.file, s.flag, "", "file or pipe with the key's passphrase (default: $"+passphrase.FileVariable+", or ask on the terminal)")
	return s
}

func (s *passphraseSource) path() string { return cmp.Or(s.file, s.fallback) }

func (s *passphraseSource) read(ctx context.Context, prompt string) (string, error) {
	if s.path() != "" {
		return awaitInput(ctx, "the passphrase", func() (string, error) { return passphrase.ReadFile(s.path()) })
	}
	input := int(os.Stdin.Fd())
	state, err := term.GetState(input)
	if err != nil {
		return "", fmt.Errorf("a passphrase is needed, and standard input is no terminal: use --%s", s.flag)
	}
	defer term.Restore(input, state) // an interrupted read leaves the echo off
	fmt.Fprint(s.prompts, prompt)
	defer fmt.Fprintln(s.prompts)
	typed, err := awaitInput(ctx, "the passphrase", func() ([]byte, error) { return term.ReadPassword(input) })
	return string(typed), err
}

// decrypt returns an account's secret key. It asks for a passphrase only if the key is encrypted.
func (s *passphraseSource) decrypt(ctx context.Context, a home.Account) (sign.PrivateKey, error) {
	if !home.IsEncrypted(a.Key) {
		return a.Key, nil
	}
	phrase, err := s.read(ctx, "Passphrase of "+a.Name+": ")
	if err != nil {
		return sign.PrivateKey{}, err
	}
	return passphrase.Decrypt(s.cipher, a.Key, phrase)
}

func (s *passphraseSource) encrypt(ctx context.Context, a home.Account) (none sign.PrivateKey, _ error) {
	phrase, err := s.read(ctx, "New passphrase of "+a.Name+": ")
	if err != nil {
		return none, err
	}
	if s.path() == "" {
		again, err := s.read(ctx, "Repeat it: ")
		if err != nil {
			return none, err
		}
		if again != phrase {
			return none, errors.New("the two passphrases differ")
		}
	}
	return passphrase.Encrypt(s.cipher, a.Key, phrase)
}
