package app

import (
	"fmt"
	"slices"
	"strings"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/spendable"
	"github.com/synodkit/synod/internal/textfile"
	"github.com/synodkit/synod/node/testnet/spec"
)

// addressWordMin is the length from which a word with the codec's prefix is meant as an address.
const addressWordMin = 48

// ParseAddress takes an address in either form, and returns it in the form that the ledger reads.
func (a *App) ParseAddress(text string) (string, error) {
	err := a.CheckAddress(text)
	switch {
	case err == nil:
		return text, nil
	case a.codec == nil:
		return "", err
	case !a.MeantAsChecksumAddress(text):
		return "", fmt.Errorf("%w, or the %d characters that begin with %s", err, len(a.codec.Encode(sign.PublicKey{})), a.codec.Prefix())
	}
	key, err := a.codec.Decode(text)
	if err != nil {
		return "", err
	}
	return a.Address(key), nil
}

// MeantAsChecksumAddress reports whether a text has the prefix of that form, and is too long for a name.
func (a *App) MeantAsChecksumAddress(text string) bool {
	if a.codec == nil || len(text) < addressWordMin {
		return false
	}
	return strings.HasPrefix(strings.ToLower(text[:addressWordMin]), a.codec.Prefix())
}

// keyOf returns the key of an address, if the ledger's addresses are keys in hexadecimal.
func (a *App) keyOf(address string) (key sign.PublicKey, ok bool) {
	if key.UnmarshalText([]byte(address)) != nil {
		return key, false
	}
	return key, strings.EqualFold(a.Address(key), address)
}

// ChecksumAddress returns the form with a checksum of the ledger's address, or "" if there is none.
func (a *App) ChecksumAddress(address string) string {
	key, ok := a.keyOf(address)
	if !ok || a.codec == nil {
		return ""
	}
	return a.codec.Encode(key)
}

// hexAddress is the spec.AddressReplacer that leaves the ledger only the form that it reads.
func (a *App) hexAddress(text string) (string, error) {
	if _, ok := a.keyOf(text); ok { // a ledger may take upper-case digits here
		return text, nil
	}
	address, err := a.ParseAddress(text)
	if err != nil {
		return "", fmt.Errorf("%.80q: %w", text, err)
	}
	return address, nil
}

// CheckAction is CheckArgs for the fields of an action. It also checks the addresses within them.
func (a *App) CheckAction(action spec.Action, given spec.Args) (spec.Args, error) {
	args, err := a.CheckArgs(action.Fields, given)
	if err != nil || a.codec == nil || action.ReplaceAddresses == nil {
		return args, err
	}
	return action.ReplaceAddresses(args, a.hexAddress)
}

// Unspendable returns the addresses among an action's arguments for which nobody can have a key.
func (a *App) Unspendable(action spec.Action, given spec.Args) (found []string) {
	for _, text := range addressesIn(action, given) {
		address, _ := a.hexAddress(text) // the name of a key needs no check
		if key, ok := a.keyOf(address); ok && !spendable.Is(key) {
			found = append(found, text)
		}
	}
	return found
}

// WithoutChecksum returns the addresses among an action's arguments that are in hexadecimal, although
// the program has a form with a checksum. Each is in the ledger's form, and is listed once.
func (a *App) WithoutChecksum(action spec.Action, given spec.Args) (found []string) {
	for _, text := range addressesIn(action, given) {
		if key, ok := a.keyOf(text); ok && a.codec != nil {
			found = append(found, a.Address(key))
		}
	}
	slices.Sort(found)
	return slices.Compact(found)
}

// addressesIn returns the texts that stand for addresses among an action's arguments.
func addressesIn(action spec.Action, given spec.Args) (texts []string) {
	for _, f := range action.Fields {
		if f.Kind == spec.Address {
			texts = append(texts, given[f.Name])
		}
	}
	if action.ReplaceAddresses != nil {
		_, _ = action.ReplaceAddresses(given, func(text string) (string, error) { // CheckAction reports errors
			texts = append(texts, text)
			return text, nil
		})
	}
	return texts
}

// hexQuery returns a query with its addresses in the form that the ledger reads.
func (a *App) hexQuery(key string) (string, error) {
	if a.codec == nil || a.ReplaceInQuery == nil {
		return key, nil
	}
	key, err := a.ReplaceInQuery(key, a.hexAddress)
	if err != nil {
		return "", fmt.Errorf("%w: %w", spec.ErrQuery, err)
	}
	return key, nil
}

// verifyHexQuery makes VerifyQuery take the addresses that a node's queries take.
func (a *App) verifyHexQuery() {
	verify := a.VerifyQuery
	if verify == nil {
		return
	}
	a.VerifyQuery = func(g chain.Genesis, b chain.Block, key string, proof []byte) (string, bool, error) {
		key, err := a.hexQuery(key)
		if err != nil {
			return "", false, err
		}
		return verify(g, b, key, proof)
	}
}

// HexAddressesIn returns a file for a genesis with its addresses in hexadecimal, which a node of any
// release reads. Only a byte order mark goes with them, and UTF-16 becomes UTF-8.
//
// A file without such addresses stays as it is, because the ledger may have a binary format.
func (a *App) HexAddressesIn(file []byte) ([]byte, error) {
	if a.codec == nil {
		return file, nil
	}
	decoded, err := textfile.Decode(file)
	if err != nil { // the ledger judges it
		decoded = file
	}
	text := string(decoded)
	var out []byte
	copied := 0
	for start, end := 0, 0; start < len(text); start = end + 1 {
		end = start + wordLength(text[start:])
		word := text[start:end]
		if !a.MeantAsChecksumAddress(word) {
			continue
		}
		address, err := a.hexAddress(word)
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", 1+strings.Count(text[:start], "\n"), err)
		}
		out = append(out, text[copied:start]...)
		out = append(out, address...)
		copied = end
	}
	if copied == 0 {
		return file, nil
	}
	return append(out, text[copied:]...), nil
}

// wordLength returns the number of ASCII letters and digits with which a text begins.
func wordLength(text string) int {
	for i, c := range text {
		if (c < '0' || c > '9') && (c < 'a' || c > 'z') && (c < 'A' || c > 'Z') {
			return i
		}
	}
	return len(text)
}
