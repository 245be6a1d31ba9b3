package keyclaim

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"runtime"
	"strings"

	"github.com/synodkit/synod/internal/seam"
)

// ErrInUse is the refusal of [Take].
var ErrInUse = errors.New("the store's keys are in use")

// Claim is one module's use of some keys. It lasts only while its holder keeps a reference to it.
type Claim struct {
	owner    string
	store    any
	prefixes []string
	world    seam.World // nil outside a simulation
	alive    func() bool

	entry   entry
	cleanup runtime.Cleanup
}

// Take claims the keys of st that begin with one of the prefixes, or returns [ErrInUse] with the remedy. The owner
// completes the phrase "in use by", as in "a pool".
func Take(ctx context.Context, st any, owner string, prefixes ...string) (*Claim, error) {
	root, base := Locate(st)
	c := &Claim{owner: owner, store: root, world: seam.From(ctx)}
	if !hasIdentity(root) {
		return c, nil
	}
	for _, prefix := range prefixes {
		c.prefixes = append(c.prefixes, base+prefix)
	}
	c.alive = lifeOf(c.world)
	if err := claims.add(c); err != nil {
		return nil, err
	}
	return c, nil
}

// Release ends the claim. A second call does nothing.
func (c *Claim) Release() {
	c.cleanup.Stop()
	claims.remove(c.entry)
}

// conflict returns the refusal of c if held, which may be nil, has some of its keys.
func (c *Claim) conflict(held *Claim) error {
	// The worlds are compared first, since only the running simulation may be asked about its machines.
	if held == nil || held.world != c.world || held.store != c.store || !held.alive() {
		return nil
	}
	for _, ours := range c.prefixes {
		for _, theirs := range held.prefixes {
			if strings.HasPrefix(ours, theirs) || strings.HasPrefix(theirs, ours) {
				return fmt.Errorf("%w: %s needs those that begin with %q, and %s has them; give one of the two its own keys with store.Under",
					ErrInUse, c.owner, max(ours, theirs), held.owner)
			}
		}
	}
	return nil
}

// Locate returns the store that holds the keys of st, and the prefix that they have there. It follows the
// method Beneath, which the result of store.Under and Synod's own wrappers have.
func Locate(st any) (root any, prefix string) {
	for {
		wrapper, ok := st.(interface{ Beneath() (any, string) })
		if !ok {
			return st, prefix
		}
		parent, outer := wrapper.Beneath()
		st, prefix = parent, outer+prefix
	}
}

// hasIdentity reports whether == can tell st from other stores. Comparing a struct that holds a function would
// panic, and all values of a type without fields, such as a store that discards everything, may be equal.
func hasIdentity(st any) bool {
	v := reflect.ValueOf(st)
	content := reflect.Indirect(v)
	return content.IsValid() && content.Type().Size() > 0 && v.Comparable()
}

// lifeOf returns a function that reports whether the caller's simulated machine has not crashed since.
func lifeOf(w seam.World) func() bool {
	machines, ok := w.(interface{ Bound(func()) func() })
	if !ok {
		return func() bool { return true }
	}
	var alive bool
	probe := machines.Bound(func() { alive = true })
	return func() bool {
		alive = false
		probe()
		return alive
	}
}
