package home

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
)

// AttachmentKey returns the key of an attachment's account on the node with a host key. It needs no file, so
// every existing folder has one, also a read-only one. The leader's key would not do, since full nodes have
// none and signers hide it. Accounts hold tokens, so this derivation must never change.
func AttachmentKey(host sign.PrivateKey, attachment string) sign.PrivateKey {
	seed := host.Seed()
	return sign.KeyFromSeed(chain.HashOf(fmt.Appendf(seed[:], "account of the attachment %s", attachment)))
}

// attachmentAccounts returns the accounts of the named attachments on all nodes.
func (h Home) attachmentAccounts(names []string) (accounts []sign.PublicKey) {
	for _, keys := range h.Nodes {
		for _, name := range names {
			accounts = append(accounts, AttachmentKey(keys.Host, name).Public())
		}
	}
	return accounts
}

// AttachmentOptions holds the options of attachments, under the names of their flags, such as "oracle.source".
type AttachmentOptions map[string]string

// Over returns o with those of other's values that o lacks.
func (o AttachmentOptions) Over(other AttachmentOptions) AttachmentOptions {
	both := AttachmentOptions{}
	maps.Copy(both, other)
	maps.Copy(both, o)
	return both
}

// Flags returns the flags that set o.
func (o AttachmentOptions) Flags() (flags []string) {
	for _, name := range slices.Sorted(maps.Keys(o)) {
		flags = append(flags, "--"+name+"="+o[name])
	}
	return flags
}

// UnmarshalJSON implements json.Unmarshaler. It takes numbers and booleans as they are written.
func (o *AttachmentOptions) UnmarshalJSON(text []byte) error {
	var values map[string]json.RawMessage
	if json.Unmarshal(text, &values) != nil {
		return fmt.Errorf(`%.80s: want an object such as {"oracle.source": "north"}`, text)
	}
	*o = AttachmentOptions{}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		value := string(values[name])
		switch value[0] {
		case '"':
			_ = json.Unmarshal(values[name], &value) // it is a valid string
		case '{', '[', 'n':
			return fmt.Errorf(`%.80q is %.80s: want a string, a number or a boolean, under a name such as "oracle.source"`, name, value)
		}
		(*o)[name] = value
	}
	return nil
}
