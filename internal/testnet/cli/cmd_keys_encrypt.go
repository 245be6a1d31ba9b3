package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/testnet/folder"
	"github.com/synodkit/synod/internal/testnet/home"
)

func (p *program) newKeysEncrypt(dir *string, asJSON *bool) *cobra.Command {
	cmd := &cobra.Command{Use: "encrypt NAME", Short: "Encrypt an account's key with a passphrase, or change that", Args: exactlyOne("name")}
	present := p.passphraseFlag(cmd)
	next := &passphraseSource{flag: "new-passphrase-file", prompts: p.stderr, cipher: p.app.KeyCipher}
	cmd.Flags().StringVar(&next.file, next.flag, "", "file or pipe with the passphrase that replaces the present one")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return p.rewriteKey(*dir, args[0], *asJSON, func(a home.Account) (sign.PrivateKey, error) {
			if !home.IsEncrypted(a.Key) && next.file == "" {
				return present.encrypt(cmd.Context(), a)
			}
			secret, err := present.decrypt(cmd.Context(), a)
			if err != nil {
				return secret, err
			}
			return next.encrypt(cmd.Context(), home.Account{Name: a.Name, Key: secret})
		})
	}
	return cmd
}

func (p *program) newKeysDecrypt(dir *string, asJSON *bool) *cobra.Command {
	cmd := &cobra.Command{Use: "decrypt NAME", Short: "Store an account's key without a passphrase", Args: exactlyOne("name")}
	source := p.passphraseFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return p.rewriteKey(*dir, args[0], *asJSON, func(a home.Account) (sign.PrivateKey, error) { return source.decrypt(cmd.Context(), a) })
	}
	return cmd
}

// rewriteKey stores an account's key in another form.
func (p *program) rewriteKey(dir, id string, asJSON bool, convert func(home.Account) (sign.PrivateKey, error)) error {
	key, err := folder.OpenWallet(p.app, dir).Key(id)
	if err != nil {
		return err
	}
	if !home.IsAccountFile(key.File) {
		return fmt.Errorf("%s is the key of a node, which must start without a passphrase: protect it with a signer", key.Name)
	}
	if key.Key, err = convert(key.Account); err != nil {
		return err
	}
	if err := home.RewriteKey(key.File, key.Key); err != nil {
		return err
	}
	k := p.keyLineOf(key.Account)
	k.outcome = "Stored the key without a passphrase."
	if k.Encrypted {
		k.outcome = "Encrypted the key."
	}
	return show(p.stdout, k, asJSON)
}
