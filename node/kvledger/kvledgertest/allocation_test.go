package kvledgertest_test

import (
	"math"
	"math/big"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/kvledgertest"
)

// sizes has a number of each kind, and in each kind of place.
type sizes struct {
	Name     string
	Wide     uint64
	Narrow   uint32
	Signed   int64
	Big      *big.Int
	Optional *struct{ Count uint64 }
	List     []struct{ Count uint64 }
	ByName   map[string]uint64
}

type sizedOp struct {
	Add     *add
	Reserve *sizes
}

const sized kvledger.View[sizes, bool] = "sized"

func reserve(bytes uint64) { runtime.KeepAlive(make([]byte, 0, bytes)) }

// sizedChain runs use in a view or in an action, and records the failure of the test.
func sizedChain(t *testing.T, inView bool, use func(*kvledger.Context, sizes)) (*kvledgertest.Chain[sizedOp], *recorder) {
	app := kvledger.App[sizedOp]{Name: "sized", Execute: func(c *kvledger.Context, x sizedOp) error {
		if x.Reserve != nil && !inView {
			use(c, *x.Reserve)
		}
		return nil
	}}
	app.Views = []kvledger.ViewHandler{sized.Handle(0, func(c *kvledger.Context, args sizes) (bool, error) {
		if inView {
			use(c, args)
		}
		return true, nil
	})}
	seen := &recorder{TB: t}
	return kvledgertest.New(seen, app, kvledger.Genesis{}), seen
}

func TestCheckNumbersNamesTheNumberThatSizesAnAllocation(t *testing.T) {
	for name, use := range map[string]func(sizes){
		".Wide":           func(x sizes) { runtime.KeepAlive(make(map[uint64][64]byte, x.Wide)) },
		".Narrow":         func(x sizes) { reserve(uint64(x.Narrow) * min(x.Wide, 1)) }, // only if Wide is not 0
		".Signed":         func(x sizes) { runtime.KeepAlive(strings.Repeat("a", int(x.Signed))) },
		".Big":            func(x sizes) { reserve(x.Big.Uint64()) },
		".Optional.Count": func(x sizes) { reserve(x.Optional.Count / 1e9) },
		".List[0].Count":  func(x sizes) { reserve(x.List[0].Count) },
		".ByName[...]":    func(x sizes) { reserve(x.ByName["a"]) },
	} {
		for inView, prefix := range map[bool]string{true: "sizes", false: "sizedOp.Reserve"} {
			c, seen := sizedChain(t, inView, func(_ *kvledger.Context, x sizes) { use(x) })
			c.CheckNumbers(kvledgertest.Key(0))
			require.Contains(t, seen.failure, prefix+name+" is ")
		}
	}
}

func TestCheckNumbersAcceptsWhatIsBounded(t *testing.T) {
	for _, inView := range []bool{true, false} {
		var largest sizes
		c, seen := sizedChain(t, inView, func(c *kvledger.Context, x sizes) {
			largest = sizes{Wide: max(largest.Wide, x.Wide), Narrow: max(largest.Narrow, x.Narrow), Signed: max(largest.Signed, x.Signed)}
			runtime.KeepAlive(make([]string, min(int(x.Wide), 100))) // panics for the maximum, which becomes -1
			for range x.Narrow {
				totals.Set(c, "all", 1) // until the budget ends
			}
		})
		before := c.State().Root()
		c.CheckNumbers(kvledgertest.Key(0))
		require.Empty(t, seen.failure)
		require.Equal(t, sizes{Wide: math.MaxUint64, Narrow: math.MaxUint32, Signed: math.MaxInt64}, largest)
		require.Equal(t, before, c.State().Root())
	}
}

func TestRealArgumentsReachWhatSamplesDoNot(t *testing.T) {
	use := func(_ *kvledger.Context, x sizes) {
		if x.Name == "known" {
			reserve(x.List[0].Count)
		}
	}
	args := sizes{Name: "known", List: []struct{ Count uint64 }{{7}}}

	c, seen := sizedChain(t, true, use)
	_, err := kvledgertest.Call(c, sized, args)
	require.NoError(t, err)
	require.Contains(t, seen.failure, "sizes.List[0].Count")

	c, seen = sizedChain(t, false, use)
	_, err = c.Send(kvledgertest.Key(0), sizedOp{Reserve: &args})
	require.NoError(t, err)
	require.Empty(t, seen.failure, "the tests of a frozen version must keep passing")
	c.CheckNumbers(kvledgertest.Key(0), sizedOp{Reserve: &args})
	require.Contains(t, seen.failure, "sizedOp.Reserve.List[0].Count")
	require.EqualValues(t, 7, args.List[0].Count)
}

func TestCheckNumbersTriesATypeThatIsOneAction(t *testing.T) {
	seen := &recorder{TB: t}
	app := kvledger.App[add]{Name: "adder", Execute: func(_ *kvledger.Context, x add) error {
		reserve(x.Amount)
		return nil
	}}
	kvledgertest.New(seen, app, kvledger.Genesis{}).CheckNumbers(kvledgertest.Key(0))
	require.Contains(t, seen.failure, "add.Amount")
}
