package lifecycle_test

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"

	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/sim/lifecycle"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// counters is a state machine that counts names.
type counters struct{ *service.Map[string, int] }

func (c counters) Apply(ctx context.Context, _ uint64, name string) (int, error) {
	return stm.Query(ctx, func(tx *stm.Tx) int {
		n, _ := c.Get(tx, name)
		c.Set(tx, name, n+1)
		return n + 1
	})
}

// WriteState lets the campaign compare members and reads.
func (c counters) WriteState(tx *stm.Tx, w io.Writer) error {
	for name, n := range c.Entries(tx).All() {
		fmt.Fprintln(w, name, n)
	}
	return nil
}

func openCounters(context.Context, store.Store) (lifecycle.ServiceMachine[string, int], error) {
	return counters{service.NewMap[string, int]()}, nil
}

func ExampleService() {
	app := lifecycle.Service[string, int]{
		Releases: func(*rand.Rand) []lifecycle.ServiceRelease {
			return []lifecycle.ServiceRelease{lifecycle.NewServiceRelease(1, openCounters)}
		},
		Command: func(r *rand.Rand, _ uint64) string { return fmt.Sprint("name ", r.IntN(10)) },
	}
	// A program calls lifecycle.Main(app) instead.
	err := lifecycle.Run(context.Background(), []string{"--seeds", "2", "--episodes", "2"}, io.Discard, app)
	fmt.Println(err)
	// Output: <nil>
}
