package lifeservice

import (
	"context"
	"encoding/binary"
	"io"
	"time"

	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/stm"
)

// storage is a kind of table.
type storage int

const (
	inMap storage = iota
	inDiskMap
	inCustom
)

// table holds the records. get returns the zero record for a missing key, and each visits them in order.
type table interface {
	service.Snapshotter
	get(tx *stm.Tx, key string) (record, error)
	put(tx *stm.Tx, key string, r record) error
	remove(tx *stm.Tx, key string)
	each(tx *stm.Tx, visit func(key string, r record)) error
}

// mapTable keeps values of type V in memory. The third release keeps tagged ones in a second container.
type mapTable[V any] struct {
	service.Snapshotter
	plain, tagged *service.Map[string, V]
	narrow        func(record) V
	widen         func(V) record
}

func newMapTable[V any](version uint64, narrow func(record) V, widen func(V) record) mapTable[V] {
	plain := service.NewMap[string, V]()
	t := mapTable[V]{plain, plain, plain, narrow, widen}
	if version >= 3 {
		t.tagged = service.NewMap[string, V]()
		t.Snapshotter = service.Combine(map[string]service.Snapshotter{"": plain, "tagged": t.tagged})
	}
	return t
}

func (t mapTable[V]) get(tx *stm.Tx, key string) (record, error) {
	v, ok := t.plain.Get(tx, key)
	if !ok {
		v, _ = t.tagged.Get(tx, key)
	}
	return t.widen(v), nil
}

func (t mapTable[V]) put(tx *stm.Tx, key string, r record) error {
	t.remove(tx, key)
	if r.Tag == "" {
		t.plain.Set(tx, key, t.narrow(r))
	} else {
		t.tagged.Set(tx, key, t.narrow(r))
	}
	return nil
}

func (t mapTable[V]) remove(tx *stm.Tx, key string) {
	t.plain.Delete(tx, key)
	t.tagged.Delete(tx, key)
}

func (t mapTable[V]) each(tx *stm.Tx, visit func(string, record)) error {
	all := t.plain.Entries(tx)
	if t.tagged != t.plain {
		for key, v := range t.tagged.Entries(tx).All() {
			all = all.Set(key, v)
		}
	}
	for key, v := range all.All() {
		visit(key, t.widen(v))
	}
	return nil
}

// customTable hides a table's containers from the service.
type customTable struct{ table }

func (t customTable) OpenSnapshot(ctx context.Context) (service.View, error) {
	view, err := t.table.OpenSnapshot(ctx)
	return customView{view}, err
}

type customView struct{ view service.View }

func (v customView) Save(ctx context.Context, w io.Writer) error { return v.view.Save(ctx, w) }
func (v customView) Release()                                    { v.view.Release() }

// diskTable stores a record as its count, its expiry, the length of its tag, the tag and the value.
type diskTable struct{ *service.DiskMap }

func (t diskTable) get(tx *stm.Tx, key string) (record, error) {
	raw, err := t.Get(tx, key)
	return decode(raw), err
}

func (t diskTable) put(tx *stm.Tx, key string, r record) error {
	raw := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, uint64(r.Count)), uint64(r.Expires.UnixMicro()))
	return t.Set(tx, key, append(append(append(raw, byte(len(r.Tag))), r.Tag...), r.Value...))
}

func decode(raw []byte) record {
	if raw == nil {
		return record{}
	}
	count, expires, tagEnd := binary.BigEndian.Uint64(raw), binary.BigEndian.Uint64(raw[8:]), 17+int(raw[16])
	return record{int(count), raw[tagEnd:], time.UnixMicro(int64(expires)).UTC(), string(raw[17:tagEnd])}
}

func (t diskTable) remove(tx *stm.Tx, key string) { t.Delete(tx, key) }

func (t diskTable) each(tx *stm.Tx, visit func(string, record)) error {
	for e, err := range t.From(tx, "") {
		if err != nil {
			return err
		}
		visit(string(e.Key), decode(e.Value))
	}
	return nil
}
