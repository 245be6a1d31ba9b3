package simdisk_test

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/store"
)

// What was durable is there after the power has failed; what was only written may be.
func Example() {
	rep := sim.Run(1, func(ctx context.Context) error {
		disk := simdisk.New(simdisk.Config{SyncTime: 5 * time.Millisecond})
		s, err := disk.Open(ctx)
		if err != nil {
			return err
		}
		for i, d := range []store.Durability{store.Durable, store.Written, store.Written} {
			b := new(store.Batch)
			b.Put(fmt.Append(nil, i), []byte(d.String()))
			ticket, err := s.Apply(ctx, b, d)
			if err != nil {
				return err
			}
			if err := ticket.Wait(ctx); err != nil {
				return err
			}
		}
		for _, image := range disk.Images(ctx) {
			s, err := image.Open(ctx)
			if err != nil {
				return err
			}
			fmt.Print("found:")
			for e := range s.Scan(nil, nil) {
				fmt.Printf(" %s %s", e.Key, e.Value)
			}
			fmt.Println()
		}
		return disk.PowerLoss(ctx)
	})
	fmt.Println(rep.Err)
	// Output:
	// found: 0 durable
	// found: 0 durable 1 written
	// found: 0 durable 1 written 2 written
	// <nil>
}

// Each fail point gives the disk one kind of fault. Here each strikes at every occasion.
func Example_failPoints() {
	writeAndRead := func(ctx context.Context) error {
		s, err := simdisk.New(simdisk.Config{}).Open(ctx)
		if err != nil {
			return err
		}
		start, b := env.Now(ctx), new(store.Batch)
		b.Put([]byte("key"), []byte("value"))
		ticket, err := s.Apply(ctx, b, store.Durable)
		if err != nil {
			return err
		}
		if err := ticket.Wait(ctx); err != nil {
			return err
		}
		if _, err := s.Get([]byte("key")); err != nil {
			return err
		}
		return fmt.Errorf("done after %v", env.Now(ctx).Sub(start))
	}
	for _, point := range []string{simdisk.WriteFault, simdisk.ReadFault, simdisk.RotFault, simdisk.StallFault} {
		fmt.Printf("%s: %v\n", point, sim.Run(1, writeAndRead, sim.Fail(point, errors.New("I/O error"), 1)).Err)
	}
	// Output:
	// simdisk.write: store: failed: simdisk: write: I/O error
	// simdisk.read: simdisk: read: I/O error
	// simdisk.rot: store: failed: simdisk: corrupt: the value of "key" does not match its checksum
	// simdisk.stall: done after 20s
}
