package coin

import (
	"encoding/binary"
	"sync/atomic"

	"github.com/synodkit/synod/chain/sign"
)

// senderCache remembers the addresses of recent senders. A node needs a transfer's at least four
// times between admission and its block. Keys that share a slot only cost a hash each time.
type senderCache [4096]atomic.Pointer[cachedSender]

type cachedSender struct {
	key     sign.PublicKey
	address Address
}

// addressOf returns AddressOf(key). The cache of a zero Ledger is nil.
func (c *senderCache) addressOf(key sign.PublicKey) Address {
	if c == nil {
		return AddressOf(key)
	}
	slot := &c[int(binary.LittleEndian.Uint16(key[:]))%len(c)]
	entry := slot.Load()
	if entry == nil || entry.key != key {
		entry = &cachedSender{key, AddressOf(key)}
		slot.Store(entry)
	}
	return entry.address
}
