package sign

import (
	"encoding/hex"
	"fmt"

	"github.com/synodkit/synod/internal/secretfile"
)

// ReadKeyFile reads a key as the testnet program stores it: the seed in 64 hexadecimal digits, such as
// "openssl rand -hex 32" prints. It refuses a file that other users may read, unless its mode is 0440,
// as for a Secret of Kubernetes. It does not read encrypted keys.
func ReadKeyFile(path string) (PrivateKey, error) {
	text, err := secretfile.Read(path)
	if err != nil {
		return PrivateKey{}, err
	}
	seed, err := hex.DecodeString(text)
	if err != nil || len(seed) != 32 { // the decoder's error would show a part of the text
		return PrivateKey{}, fmt.Errorf("%s: not a key: want 64 hexadecimal digits", path)
	}
	return KeyFromSeed([32]byte(seed)), nil
}
