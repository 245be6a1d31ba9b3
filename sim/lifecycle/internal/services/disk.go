package services

import (
	"bytes"
	"cmp"
	"context"
	"slices"

	"github.com/synodkit/synod/store"
)

const diskBytes = 1 << 30

// disk measures one of a member's disks, which other programs can fill.
type disk struct {
	owner *member
	index int         // in owner.Disks
	store store.Store // the last one opened
	limit int         // what the other programs leave; 0 while there are none
}

func (d *disk) open(ctx context.Context) (_ store.Store, err error) {
	d.store, err = d.owner.Disks[d.index].Open(ctx)
	return sharedStore{d.store, d}, err
}

func (d *disk) used() int {
	if d.store == nil {
		return 0
	}
	free, total, _ := d.store.Disk().Space() // the figures also hold for a dead store
	return int(total - free)
}

// breakdown returns the bytes that are stored under each prefix of printable characters.
func (d *disk) breakdown() map[string]int {
	sizes := map[string]int{}
	for e, err := range d.store.Scan(nil, nil) {
		if err != nil {
			break
		}
		end := bytes.IndexFunc(append(slices.Clip(e.Key), 0), func(r rune) bool { return r < '-' || r > 'z' })
		sizes[string(e.Key[:end])] += len(e.Key) + len(e.Value)
	}
	return sizes
}

// sharedStore is a store on a disk.
type sharedStore struct {
	store.Store
	disk *disk
}

func (s sharedStore) Disk() *store.Disk { return &store.Disk{Space: s.space} }

// space always reports the size whose default reserve is options.Reserve, since a disk that fills
// keeps its size. Until it fills, its free space is ample.
func (s sharedStore) space() (free, total uint64, err error) {
	d := s.disk
	return uint64(max(cmp.Or(d.limit, diskBytes)-d.used(), 0)), uint64(10 * d.owner.w.Reserve), nil
}

func (s sharedStore) Apply(ctx context.Context, b *store.Batch, durability store.Durability) (*store.Ticket, error) {
	s.disk.judge()
	return s.Store.Apply(ctx, b, durability)
}

// judge objects if the member has filled its disk.
func (d *disk) judge() {
	if used := d.used(); d.limit > 0 && used > d.limit {
		d.owner.w.violate("disk reserve", "%s has written %d bytes to a disk with room for %d, in spite of a reserve of %d", d.owner, used, d.limit, d.owner.w.Reserve)
	}
}
