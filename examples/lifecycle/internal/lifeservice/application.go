package lifeservice

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/examples/lifecycle/internal/lifeprotocol"
	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/sim/lifecycle"
	"github.com/synodkit/synod/store"
)

const keys = 24

// Applications returns the service under every protocol of the catalogue whose decisions are final.
func Applications() []lifecycle.Application { return []lifecycle.Application{application()} }

func application() lifecycle.Service[command, result] {
	s := lifecycle.Service[command, result]{Releases: releases, Command: drawCommand, Vary: lifeprotocol.Vary, LyingMember: true}
	for _, e := range builtin.Catalog() {
		if e.Protocol != nil && !e.Traits.Forks {
			s.Protocols = append(s.Protocols, e.Protocol)
		}
	}
	return s
}

func drawCommand(r *rand.Rand, version uint64) command {
	c := command{Key: fmt.Sprint("key ", r.IntN(keys))}
	switch r.IntN(8) {
	case 0:
		c.Delete = true
		return c
	case 1:
		c.Expect = 1 + r.IntN(3)
	}
	c.Value = bytes.Repeat([]byte{byte(r.Uint32())}, 1+r.IntN([]int{16, 256, 16 << 10, 16 << 10}[r.IntN(4)]))
	if version >= 2 && r.IntN(2) == 0 {
		c.TTL = time.Duration(1+r.IntN(60)) * time.Second
	}
	if version >= 3 && r.IntN(2) == 0 {
		c.Tag = fmt.Sprint("tag ", r.IntN(4))
	}
	return c
}

func releases(r *rand.Rand) []lifecycle.ServiceRelease {
	in := []storage{inMap, inMap, inDiskMap, inDiskMap, inCustom}[r.IntN(5)]
	return []lifecycle.ServiceRelease{
		release(1, in, commandV1.newest, record.v1, recordV1.newest),
		release(2, in, commandV2.newest, record.v2, recordV2.newest),
		release(3, in, func(c command) command { return c }, same, same),
	}
}

func same(r record) record { return r }

// release returns a program with the commands C and the stored values V.
func release[C, V any](version uint64, in storage, upgrade func(C) command, narrow func(record) V, widen func(V) record) lifecycle.ServiceRelease {
	return lifecycle.NewServiceRelease(version, func(ctx context.Context, st store.Store) (lifecycle.ServiceMachine[C, result], error) {
		m := machine[C]{upgrade: upgrade}
		switch in {
		case inDiskMap:
			data, err := service.OpenDiskMap(ctx, st, "table")
			m.table = diskTable{data}
			return durableMachine[C]{m, data}, err
		case inCustom: // it must save equal bytes in all releases, so they share one layout
			m.table = customTable{newMapTable(1, same, same)}
		default:
			m.table = newMapTable(version, narrow, widen)
		}
		return m, nil
	})
}
