package faulty

import (
	"crypto/sha256"
	"encoding/binary"
	"io"
	"maps"
	"math/big"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/synodkit/synod/node/kvledger"
)

type cache struct{ hits int }

func (c *cache) hit() { c.hits++ }

var (
	count  int
	seen   = map[string]bool{}
	total  = new(big.Int)
	calls  atomic.Int64
	recent cache
	notes  strings.Builder
	tiers  = []uint64{3, 1}
	limits = map[string]*cache{}
	hasher = sha256.New()
	source = rand.New(rand.NewPCG(1, 2))
	later  = func() { count++ } // want global count
	nextID = counter()
)

func counter() func() int {
	n := 0
	return func() int {
		n++ // want closure keeps
		return n
	}
}

func addToGlobal()               { count += 2 }              // want global count
func setEntry(name string)       { seen[name] = true }       // want global seen
func deleteEntry(name string)    { delete(seen, name) }      // want global seen
func copyInto(m map[string]bool) { maps.Copy(seen, m) }      // want global seen
func setField()                  { recent.hits = 0 }         // want global recent
func ownMethod()                 { recent.hit() }            // want global recent
func bigResult()                 { total.Add(total, total) } // want global total
func atomicCounter()             { calls.Add(1) }            // want global calls
func sharedGenerator() int       { return source.IntN(6) }   // want global source
func sharedBuffer()              { notes.WriteByte('x') }    // want global notes
func sharedHash(b []byte)        { hasher.Write(b) }         // want global hasher
func sortsGlobal()               { slices.Sort(tiers) }      // want global tiers
func mark(m map[string]bool)     { m["x"] = true }
func throughParameter()          { mark(seen) } // want global seen

func throughCopyOfPointer(n *big.Int) {
	sum := total // want global total
	sum.Add(sum, n)
}

func throughAddress() {
	p := &count // want global count
	*p = 1
}

func throughElement() {
	for _, limit := range maps.Clone(limits) { // want global limits
		limit.hits = 0
	}
}

func throughField(n *big.Int) {
	account := struct{ Balance *big.Int }{Balance: total} // want global total
	account.Balance.Add(account.Balance, n)
}

func stateInClosure() (app kvledger.App[op]) {
	var orders uint64
	app.Execute = func(c *kvledger.Context, x op) error {
		orders++ // want closure keeps
		return nil
	}
	return app
}

type keeper struct{ prices map[string]uint64 }

func (k keeper) execute(c *kvledger.Context, x op) error {
	k.prices[x.Claim.Name] = 1 // want method value keeps
	return nil
}

func stateInStruct() kvledger.App[op] { return kvledger.App[op]{Execute: keeper{}.execute} }

type (
	module interface{ begin(*kvledger.Context) }
	minter struct{ height uint64 }
)

func (m *minter) begin(*kvledger.Context) { m.height++ } // want closure keeps

func stateBehindInterface(modules []module) kvledger.App[op] {
	return kvledger.App[op]{Begin: func(c *kvledger.Context) error {
		for _, m := range modules {
			m.begin(c)
		}
		return nil
	}}
}

func throughLiteral() {
	lists := map[int][]uint64{0: tiers} // want global tiers
	lists[0][0] = 2
}

func writesToHash(n uint64) {
	binary.Write(hasher, binary.BigEndian, n) // want global hasher
	io.WriteString(hasher, "a")               // want global hasher
}

var setup sync.Once

func oncePerProcess(c *kvledger.Context) {
	setup.Do(func() { c.Emit("opened") }) // want global setup
}

func sequence() func() int {
	last := 0
	return func() int {
		last++ // want closure keeps
		return last
	}
}

func stateInHelpers() kvledger.App[op] {
	next := sequence()
	numbers := map[string]int{}
	register := func(name string) { numbers[name] = next() } // want closure keeps
	return kvledger.App[op]{Execute: func(c *kvledger.Context, x op) error {
		register(x.Claim.Name)
		return nil
	}}
}

func sharesAPointer() kvledger.App[op] {
	kept := &cache{}
	return kvledger.App[op]{Begin: func(*kvledger.Context) error {
		alias := kept
		alias.hits = 1 // want closure keeps
		alias.hits = 2 // want closure keeps
		return nil
	}}
}

func sharedGeneratorByGenericMethod() int64 { return source.N[int64](6) } // want global source
