package kvledger

import "github.com/synodkit/synod/stm/persist"

// pendingWrites holds the fees and nonces of a mempool, without hashing them. It is immutable.
type pendingWrites struct {
	values  persist.Trie[string, *string]  // by key; with pointers, both tries share their code
	written persist.Trie[string, *keyList] // by sender
}

type keyList struct {
	key  string
	next *keyList
}

// hasAmongFirst reports whether a key is among the first n.
func (l *keyList) hasAmongFirst(n int, key string) bool {
	for ; l != nil && n > 0; l, n = l.next, n-1 {
		if l.key == key {
			return true
		}
	}
	return false
}

// with adds the writes of one transaction.
func (p pendingWrites) with(sender string, writes map[string]string) pendingWrites {
	before, _ := p.written.Get(sender)
	keys := before
	for key, value := range writes {
		p.values = p.values.Set(key, &value)
		if !before.hasAmongFirst(len(writes), key) { // a sender's transactions mostly write the same keys
			keys = &keyList{key, keys}
		}
	}
	if keys != before {
		p.written = p.written.Set(sender, keys)
	}
	return p
}

// without forgets the keys that some senders have written, even if others have written them too. The
// mempool may then admit too much until it checks everything again, but Body leaves that out.
func (p pendingWrites) without(senders []string) pendingWrites {
	for _, sender := range senders {
		keys, _ := p.written.Get(sender)
		for ; keys != nil; keys = keys.next {
			p.values = p.values.Delete(keys.key)
		}
		p.written = p.written.Delete(sender)
	}
	return p
}
