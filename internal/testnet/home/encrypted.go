package home

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/secrets"
)

// encryptedMark begins the file of an encrypted key. The public key ends that line, and the ciphertext follows.
const encryptedMark = "synod encrypted key "

var errEncrypted = errors.New("the key is encrypted")

// ciphertext is the signer of an encrypted key, which thereby has an address but signs nothing.
type ciphertext string

// Sign implements sign.Signer.
func (ciphertext) Sign(context.Context, sign.Domain, []byte) (sign.Signature, error) {
	return nil, errEncrypted
}

// EncryptedKey returns the form in which an account's encrypted key is read and written.
func EncryptedKey(public sign.PublicKey, text string) sign.PrivateKey {
	return sign.ExternalKey(public, ciphertext(strings.TrimSpace(text)+"\n"))
}

// Ciphertext returns the text that was given to EncryptedKey, or "" for any other key.
func Ciphertext(key sign.PrivateKey) string {
	text, _ := key.Signer().(ciphertext)
	return string(text)
}

// IsEncrypted reports whether a key needs a passphrase to sign.
func IsEncrypted(key sign.PrivateKey) bool { return Ciphertext(key) != "" }

func parseEncrypted(path, text string) (sign.PrivateKey, error) {
	if !IsAccountFile(path) {
		return sign.PrivateKey{}, fmt.Errorf("%s: %w, which only a key in the folder %s can be", path, errEncrypted, accountsFolder)
	}
	text = strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text) // the cipher gets the lines that it has written
	digits, rest, _ := strings.Cut(text, "\n")
	var public sign.PublicKey
	if err := public.UnmarshalText([]byte(strings.TrimSpace(digits))); err != nil {
		return sign.PrivateKey{}, fmt.Errorf("%s: the public key in its first line: %w", path, err)
	}
	return EncryptedKey(public, rest), nil
}

// IsAccountFile reports whether a key file is an account's, and not a node's.
func IsAccountFile(path string) bool { return filepath.Base(filepath.Dir(path)) == accountsFolder }

// RewriteKey replaces a key file atomically. It follows a symbolic link, which would otherwise leave the old content behind.
func RewriteKey(path string, key sign.PrivateKey) error {
	target, err := filepath.EvalSymlinks(path)
	if err != nil {
		return err
	}
	return secrets.Replace(target, KeyText(key))
}

// KeyText returns the content of a key's file.
func KeyText(key sign.PrivateKey) []byte {
	if IsEncrypted(key) {
		return fmt.Appendf(nil, "%s%v\n%s", encryptedMark, key.Public(), Ciphertext(key))
	}
	return fmt.Appendf(nil, "%x\n", key.Seed())
}
