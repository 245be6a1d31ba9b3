package passphrase

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/internal/textfile"
	"github.com/synodkit/synod/node/testnet/spec"
)

// FileVariable is the environment variable that names a file with the passphrase.
const FileVariable = "SYNOD_PASSPHRASE_FILE"

const bytesMax = 1024

// ReadFile returns the one line of a file or a pipe, without its line ending.
func ReadFile(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", fmt.Errorf("the passphrase's file: %w", errors.Unwrap(err)) // path may be the passphrase, by mistake
	}
	defer f.Close()
	raw, err := io.ReadAll(io.LimitReader(f, 4*bytesMax)) // it may be UTF-16
	if err != nil {
		return "", err
	}
	text, err := textfile.Decode(raw)
	if err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	line := strings.TrimRight(strings.TrimLeft(string(text), "\ufeff"), "\r\n") // a second mark has never counted
	if strings.ContainsAny(line, "\r\n") {
		return "", fmt.Errorf("%s has several lines, want one with the passphrase", path)
	}
	return line, nil
}

// Encrypt returns a key as home.EncryptedKey does.
func Encrypt(cipher spec.KeyCipher, key sign.PrivateKey, passphrase string) (none sign.PrivateKey, _ error) {
	if len(passphrase) > bytesMax {
		return none, fmt.Errorf("the passphrase is too long, limit is %d bytes", bytesMax)
	}
	text, err := cipher.Encrypt(home.KeyText(key), passphrase)
	if err != nil {
		return none, err
	}
	return home.EncryptedKey(key.Public(), text), nil
}

// Decrypt is the inverse of Encrypt.
func Decrypt(cipher spec.KeyCipher, key sign.PrivateKey, passphrase string) (none sign.PrivateKey, _ error) {
	text, err := cipher.Decrypt(home.Ciphertext(key), passphrase)
	if err != nil {
		return none, err
	}
	secret, ok := home.ParseSeed(strings.TrimSpace(string(text)))
	if !ok || secret.Public() != key.Public() {
		return none, fmt.Errorf("the key file is corrupt: it does not hold the key of %v", key.Public())
	}
	return secret, nil
}

// FromEnvironment decrypts a key with the passphrase in the file that FileVariable names.
func FromEnvironment(cipher spec.KeyCipher, key sign.PrivateKey) (none sign.PrivateKey, _ error) {
	path := os.Getenv(FileVariable)
	if path == "" {
		return none, errors.New("it is encrypted: set " + FileVariable)
	}
	passphrase, err := ReadFile(path)
	if err != nil {
		return none, err
	}
	return Decrypt(cipher, key, passphrase)
}
