package folder

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/testnet/home"
)

// historyMax limits the confirmed entries. An open one stays until a command has settled it, unless it was refused.
const historyMax = 256

// openSuffix names an empty file that is beside a history while that has an open entry. A history that is
// cut short, zeroed or on a bad sector no longer shows whether it had one.
const openSuffix = ".open"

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

	Checksum uint32 `json:"checksum,omitempty"` // of an open entry; releases up to v0.5.0 write none
}

// checksum covers what a repeated command needs to recognize its transaction. It is never 0.
func (s sentTransfer) checksum() uint32 {
	return crc32.ChecksumIEEE(fmt.Append(nil, s.Hash, s.Nonce, s.Salt, s.Open, s.Refused)) | 1
}

func (s sentTransfer) isDamaged() bool { return s.Checksum != 0 && s.Checksum != s.checksum() }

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
	damaged bool // the file has lost an open entry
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
	failedRead := h.unread && !errors.Is(err, fs.ErrPermission) // another user's history is not damaged
	if failedRead || (err == nil && json.Unmarshal(text, &h.entries) != nil) {
		// Without confirmed entries, the node's check remains. Only an open one protects against paying twice.
		_, unmarked := os.Stat(file + openSuffix) // releases up to v0.5.0 write no such file
		h.damaged = unmarked == nil || bytes.Contains(text, []byte(`"open"`)) || bytes.Contains(text, []byte(`"checksum"`))
	}
	h.damaged = h.damaged || slices.ContainsFunc(h.entries, sentTransfer.isDamaged)
	return h
}

// check refuses a history in which a repeated command could miss its earlier transaction.
func (h *history) check() error {
	if !h.damaged {
		return nil
	}
	return fmt.Errorf("nothing was sent: %s is damaged or cannot be read, and lists a transaction that no node has confirmed; "+
		"find out whether the key's failed commands have paid, and then delete that file", h.file)
}

// put adds or replaces an entry, and reports whether it is saved.
func (h *history) put(s sentTransfer) bool {
	h.remove(s.Hash)
	s.Checksum = 0
	if s.Open {
		s.Checksum = s.checksum()
	}
	h.entries = append(h.entries, s)
	h.trim()
	return h.save()
}

// trim keeps the last historyMax confirmed entries. A refused entry leaves once it is older than all those, or
// with the entry that has taken its nonce. Without that one, an equal command could not rule out that it has run.
func (h *history) trim() {
	confirmed := 0
	droppedNonces := map[uint64]bool{}
	for i, s := range slices.Backward(h.entries) {
		if confirmed == historyMax && !s.Open {
			droppedNonces[s.Nonce] = true
		}
		if confirmed == historyMax && (!s.Open || s.Refused) {
			h.entries = slices.Delete(h.entries, i, i+1)
		} else if !s.Open {
			confirmed++
		}
	}
	h.entries = slices.DeleteFunc(h.entries, func(s sentTransfer) bool { return s.Open && s.Refused && droppedNonces[s.Nonce] })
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
	if h.unread || h.damaged {
		return false
	}
	text, _ := json.Marshal(h.entries) // entries always encode
	err := home.Replace(h.file, text, 0o600)
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, errors.ErrUnsupported) { // the file may still be writable
		err = os.WriteFile(h.file, text, 0o600)
	}
	if err != nil {
		return false
	}
	h.markOpen()
	return true
}

// markOpen creates or deletes the file with openSuffix. It ignores errors, since an intact history does not need that file.
func (h *history) markOpen() {
	if slices.ContainsFunc(h.entries, func(s sentTransfer) bool { return s.Open }) {
		_ = os.WriteFile(h.file+openSuffix, nil, 0o600)
	} else {
		_ = os.Remove(h.file + openSuffix)
	}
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
