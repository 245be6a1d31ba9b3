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

// with adds the writes of one transaction.
func (p pendingWrites) with(sender string, writes map[string]string) pendingWrites {
	keys, _ := p.written.Get(sender)
	for key, value := range writes {
		p.values = p.values.Set(key, &value)
		keys = &keyList{key, keys}
	}
	p.written = p.written.Set(sender, keys)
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
