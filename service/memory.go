package service

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"

	"github.com/synodkit/synod/service/internal/codec"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/stm/persist"
)

// Map is an ordered map in memory, and a [Snapshotter]. Only Machine.Apply may change it. Values
// are shared with readers and snapshots, so replace them instead of changing what they point to.
type Map[K cmp.Ordered, V any] struct {
	entries *stm.Var[persist.Sorted[K, V]]
	keys    codec.Codec[K]
	values  codec.Codec[V]
}

// NewMap returns an empty map. It panics if K or V cannot be encoded (see [Machine]).
func NewMap[K cmp.Ordered, V any]() *Map[K, V] {
	return &Map[K, V]{stm.NewVar(persist.NewSorted[K, V](cmp.Compare)).Label("service.Map"), mustCodec[K](), mustCodec[V]()}
}

func mustCodec[T any]() codec.Codec[T] {
	c, err := codec.New[T]()
	if err != nil {
		panic("service: " + err.Error())
	}
	return c
}

// Get returns a key's value, and whether it has one.
func (m *Map[K, V]) Get(tx *stm.Tx, key K) (V, bool) { return m.entries.Get(tx).Get(key) }

// Entries returns the immutable contents, for counting and iteration.
func (m *Map[K, V]) Entries(tx *stm.Tx) persist.Sorted[K, V] { return m.entries.Get(tx) }

// Set gives a key a value.
func (m *Map[K, V]) Set(tx *stm.Tx, key K, value V) {
	m.entries.Set(tx, m.entries.Get(tx).Set(key, value))
}

// Delete removes a key, if it is there.
func (m *Map[K, V]) Delete(tx *stm.Tx, key K) { m.entries.Set(tx, m.entries.Get(tx).Delete(key)) }

// OpenSnapshot implements [Snapshotter]. It copies nothing.
func (m *Map[K, V]) OpenSnapshot(ctx context.Context) (View, error) {
	entries := m.entries.Load(ctx)
	return ViewFunc(func(w io.Writer) error {
		buffered := bufio.NewWriter(w)
		for k, v := range entries.All() {
			key, keyErr := m.keys.Encode(k)
			value, valueErr := m.values.Encode(v)
			if err := cmp.Or(keyErr, valueErr); err != nil {
				return fmt.Errorf("service: encoding the value of key %.200q: %w", fmt.Sprint(k), err)
			}
			if err := codec.WriteFrames(buffered, key, value); err != nil {
				return err
			}
		}
		return buffered.Flush()
	}), nil
}

// RestoreSnapshot implements [Snapshotter].
func (m *Map[K, V]) RestoreSnapshot(ctx context.Context, r io.Reader) error {
	entries := persist.NewSorted[K, V](cmp.Compare).Edit()
	err := codec.ReadPairs(r, func(key, value []byte) error {
		k, keyErr := m.keys.Decode(key)
		v, valueErr := m.values.Decode(value)
		entries.Set(k, v)
		return cmp.Or(keyErr, valueErr)
	})
	if err == nil {
		set(ctx, m.entries, entries.Sorted())
	}
	return err
}

// Value is one immutable value in memory, and a [Snapshotter]. Only Machine.Apply may set it.
type Value[T any] struct {
	value *stm.Var[T]
	codec codec.Codec[T]
}

// NewValue returns a Value, which must begin the same on all replicas. It panics if T cannot be
// encoded (see [Machine]).
func NewValue[T any](initial T) *Value[T] {
	return &Value[T]{stm.NewVar(initial).Label("service.Value"), mustCodec[T]()}
}

// Get returns the value.
func (v *Value[T]) Get(tx *stm.Tx) T { return v.value.Get(tx) }

// Set replaces the value.
func (v *Value[T]) Set(tx *stm.Tx, value T) { v.value.Set(tx, value) }

// OpenSnapshot implements [Snapshotter].
func (v *Value[T]) OpenSnapshot(ctx context.Context) (View, error) {
	value := v.value.Load(ctx)
	return ViewFunc(func(w io.Writer) error {
		raw, err := v.codec.Encode(value)
		if err == nil {
			_, err = w.Write(raw)
		}
		return err
	}), nil
}

// RestoreSnapshot implements [Snapshotter].
func (v *Value[T]) RestoreSnapshot(ctx context.Context, r io.Reader) error {
	raw, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	value, err := v.codec.Decode(raw)
	if err == nil {
		set(ctx, v.value, value)
	}
	return err
}
