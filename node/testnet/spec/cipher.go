package spec

// KeyCipher encrypts the files of account keys. Package node/testnet/agecipher has the default.
type KeyCipher interface {
	// Encrypt returns lines of text. White space around them is not kept.
	Encrypt(plain []byte, passphrase string) (text string, err error)
	// Decrypt is the inverse of Encrypt. Its error is shown to the user, and must hold no secret.
	Decrypt(text, passphrase string) (plain []byte, err error)
}
