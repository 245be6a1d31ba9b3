package folder

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/testnet/home"
)

// historyMax limits the confirmed entries. An open one stays until a command has settled it.
const historyMax = 256

// sentTransfer is one entry of an account's history.
type sentTransfer struct {
	Hash  chain.Hash `json:"hash"`
	Nonce uint64     `json:"nonce"`
	Node  string     `json:"node"`          // peer ID
	Era   uint64     `json:"era,omitempty"` // of that node
	Salt  uint32     `json:"salt,omitempty"`
	Open  bool       `json:"open,omitempty"` // it has left, and no node has confirmed it

	Refused bool `json:"refused,omitempty"` // it is open, and its command has reported a refusal
	Named   bool `json:"named,omitempty"`   // its payment is in the journal, which settles it
}

// holdsElsewhere reports whether another node than peer has taken s with a nonce.
func (s sentTransfer) holdsElsewhere(nonce uint64, peer string) bool {
	return !s.Open && s.Node != peer && s.Nonce == nonce
}

// history lists the last transactions of an account, oldest first. A payment goes on without it, as
// in a directory that is read-only.
type history struct {
	file    string
	entries []sentTransfer
	unread  bool // the file may hold other entries, so it must stay
}

// history returns that of a key, for a node in an era. The caller holds the key's lock.
func (w Wallet) history(k Key, era uint64) *history {
	h := readHistory(filepath.Join(w.Dir, "accounts", k.Name+home.HistorySuffix))
	h.enterEra(era)
	return h
}

func readHistory(file string) *history {
	text, err := os.ReadFile(file)
	h := &history{file: file, unread: err != nil && !errors.Is(err, fs.ErrNotExist)}
	_ = json.Unmarshal(text, &h.entries) // without a history, the node's check remains
	return h
}

// put adds or replaces an entry, and reports whether it is saved.
func (h *history) put(s sentTransfer) bool {
	h.remove(s.Hash)
	h.entries = append(h.entries, s)
	confirmed := 0
	for i := len(h.entries) - 1; i >= 0; i-- {
		if h.entries[i].Open {
			continue
		}
		confirmed++
		if confirmed > historyMax {
			h.entries = slices.Delete(h.entries, i, i+1)
		}
	}
	return h.save()
}

func (h *history) forget(id chain.Hash) {
	h.remove(id)
	h.save()
}

// enterEra drops the confirmations from before a restore of the whole chain, whose nonces may be free again.
func (h *history) enterEra(era uint64) {
	h.entries = slices.DeleteFunc(h.entries, func(s sentTransfer) bool { return s.Era < era && !s.Open })
}

func (h *history) remove(id chain.Hash) {
	h.entries = slices.DeleteFunc(h.entries, func(s sentTransfer) bool { return s.Hash == id })
}

// save replaces the file, so that a crash or a full disk leaves the old one.
func (h *history) save() bool {
	if h.unread {
		return false
	}
	text, _ := json.Marshal(h.entries) // entries always encode
	err := home.Replace(h.file, text, 0o600)
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, errors.ErrUnsupported) { // the file may still be writable
		err = os.WriteFile(h.file, text, 0o600)
	}
	return err == nil
}

// confirmed returns the last transaction with a nonce that a node has taken, if there is one.
func (h *history) confirmed(nonce uint64) (chain.Hash, bool) {
	for _, s := range slices.Backward(h.entries) {
		if s.Nonce == nonce && !s.Open {
			return s.Hash, true
		}
	}
	return chain.Hash{}, false
}
