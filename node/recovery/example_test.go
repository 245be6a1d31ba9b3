package recovery_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/recovery"
	"github.com/synodkit/synod/store"
)

// The file outlives the store, so a validator notices that its votes are gone.
func ExampleOpenGuard() {
	dir, err := os.MkdirTemp("", "guard")
	if err != nil {
		fmt.Println(err)
		return
	}
	defer os.RemoveAll(dir)
	ctx, file := context.Background(), filepath.Join(dir, "generation")
	validator, st := sign.KeyFromSeed([32]byte{1}).Public(), store.NewMemory()

	_, err = recovery.OpenGuard(ctx, file, st, validator) // a node then starts a task for Guard.Run
	fmt.Println("first start:", err)
	_, err = recovery.OpenGuard(ctx, file, st, validator)
	fmt.Println("restart:", err)
	_, err = recovery.OpenGuard(ctx, file, store.NewMemory(), validator)
	fmt.Println("an emptied store is stale:", errors.Is(err, recovery.ErrStale))
	// Output:
	// first start: <nil>
	// restart: <nil>
	// an emptied store is stale: true
}
