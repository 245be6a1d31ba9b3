package service

import (
	"crypto/ed25519"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	libp2pcrypto "github.com/libp2p/go-libp2p/core/crypto"
	libp2ppeer "github.com/libp2p/go-libp2p/core/peer"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/keyring"
	"github.com/synodkit/synod/internal/durable"
	"github.com/synodkit/synod/internal/secrets"
	"github.com/synodkit/synod/internal/textfile"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/store/pebble"
)

// ID names a member or a client. It is the libp2p peer ID of its key.
type ID = p2p.PeerID

// The files in a member's directory.
const (
	keyFile     = "key"
	storeDir    = "store"
	startedFile = "started" // says that the key has had a store
)

// Init creates a directory with a new key, unless it has one, and returns the key's ID. Members list
// each other by these IDs. The file "key" in it holds the secret seed in hexadecimal, and a rule in the
// directory's .gitignore keeps that file out of Git.
func Init(dir string) (ID, error) {
	key, err := loadKey(dir)
	if err != nil {
		return "", err
	}
	return IDOf(key.Public()), nil
}

// IDOf returns the ID of a key.
func IDOf(key sign.PublicKey) ID {
	public, _ := libp2pcrypto.UnmarshalEd25519PublicKey(key[:]) // both fail only for a wrong length
	id, _ := libp2ppeer.IDFromPublicKey(public)
	return ID(id.String())
}

// publicKeyOf reverses IDOf. It refuses other spellings of an ID, so that no key is two members.
func publicKeyOf(id ID) (key sign.PublicKey, _ error) {
	decoded, err := libp2ppeer.Decode(string(id))
	if err == nil && len(decoded) > len(key) {
		copy(key[:], decoded[len(decoded)-len(key):])
		if IDOf(key) == id {
			return key, nil
		}
	}
	return key, fmt.Errorf("%q is not the ID of an ed25519 key, which begins with 12D3KooW and has 52 characters", id)
}

func loadKey(dir string) (key sign.PrivateKey, _ error) {
	if dir == "" {
		return key, fmt.Errorf("%w: Dir is empty", ErrConfig)
	}
	path := filepath.Join(dir, keyFile)
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		if err = createKey(dir); err == nil {
			text, err = os.ReadFile(path)
		}
	}
	if err != nil {
		return key, err
	}
	if text, err = textfile.Decode(text); err != nil {
		return key, fmt.Errorf("%w: %s: %w", ErrConfig, path, err)
	}
	seed, err := hex.DecodeString(strings.TrimSpace(string(text)))
	if err != nil || len(seed) != ed25519.SeedSize {
		return key, fmt.Errorf("%w: %s must hold %d hexadecimal digits", ErrConfig, path, 2*ed25519.SeedSize)
	}
	return sign.KeyFromSeed([ed25519.SeedSize]byte(seed)), nil
}

func createKey(dir string) error {
	if used, err := pebble.Exists(filepath.Join(dir, storeDir)); err != nil {
		return err
	} else if used {
		return fmt.Errorf("%w: %s has a store but no file %q; bring the key back, or replace the member", ErrDataLost, dir, keyFile)
	}
	_, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		return err
	}
	if err := durable.MakeDir(dir); err != nil {
		return err
	}
	if err := secrets.HideFromGit(filepath.Join(dir, keyFile)); err != nil {
		return err
	}
	return createFile(dir, keyFile, fmt.Appendf(nil, "%x\n", private.Seed()))
}

// createFile makes a private file durably and atomically. It leaves an existing one as it is.
func createFile(dir, name string, content []byte) error {
	err := durable.Create(filepath.Join(dir, name), content, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return durable.SyncDir(dir) // the process that has made it may not have come so far
	}
	return err
}

// verifier checks signatures whose authors are named by their IDs.
func verifier(domain sign.Domain) consensus.Verifier {
	return keyring.Verifier(domain, func(id consensus.ID) (sign.PublicKey, error) { return publicKeyOf(ID(id)) })
}
