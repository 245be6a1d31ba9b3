package agecipher

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"filippo.io/age"
	"filippo.io/age/armor"
)

const workFactorMax = 20 // age writes 18

// Cipher implements spec.KeyCipher.
type Cipher struct{}

// Encrypt returns an armored age file.
func (Cipher) Encrypt(plain []byte, passphrase string) (string, error) {
	recipient, err := age.NewScryptRecipient(passphrase)
	if err != nil {
		return "", err
	}
	var text strings.Builder
	armored := armor.NewWriter(&text)
	w, err := age.Encrypt(armored, recipient)
	if err != nil {
		return "", err
	}
	_, err = w.Write(plain)
	if err := errors.Join(err, w.Close(), armored.Close()); err != nil {
		return "", err
	}
	return text.String(), nil
}

// Decrypt is the inverse of Encrypt. It ignores blank lines, and spaces around a line.
func (Cipher) Decrypt(text, passphrase string) ([]byte, error) {
	identity, err := age.NewScryptIdentity(passphrase)
	if err != nil {
		return nil, err
	}
	identity.SetMaxWorkFactor(workFactorMax)
	r, err := age.Decrypt(armor.NewReader(strings.NewReader(trimLines(text))), identity)
	if errors.As(err, new(*age.NoIdentityMatchError)) {
		return nil, errors.New("wrong passphrase")
	}
	var plain []byte
	if err == nil {
		plain, err = io.ReadAll(r)
	}
	if err != nil {
		return nil, fmt.Errorf("the key file is corrupt: %w", err)
	}
	return plain, nil
}

// trimLines removes the spaces and blank lines that a terminal or a mail adds to a text.
// The armor's reader refuses them, and the owner would take an intact key for lost.
func trimLines(text string) string {
	var trimmed strings.Builder
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); line != "" {
			trimmed.WriteString(line + "\n")
		}
	}
	return trimmed.String()
}
