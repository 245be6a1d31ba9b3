package tmap

import (
	"iter"

	"kit/stm"
)

type Map[K comparable, V any] struct{}

func (m *Map[K, V]) Get(tx *stm.Tx, key K) (v V, ok bool)        { return }
func (m *Map[K, V]) Set(tx *stm.Tx, key K, v V)                  {}
func (m *Map[K, V]) Update(tx *stm.Tx, key K, f func(V, bool) V) {}
func (m *Map[K, V]) All(tx *stm.Tx) iter.Seq2[K, V]              { return nil }
