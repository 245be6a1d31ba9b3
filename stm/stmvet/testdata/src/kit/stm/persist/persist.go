package persist

type Trie[K comparable, V any] struct{}

func (t Trie[K, V]) Get(key K) (v V, ok bool) { return }
