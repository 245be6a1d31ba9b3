package keyclaim

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"

	"github.com/synodkit/synod/internal/seam"
	"github.com/synodkit/synod/registry"
)

// ErrInUse is the refusal of a second module on the same keys.
var ErrInUse = errors.New("the store's keys are in use")

const remedy = "give one of the two its own keys with store.Under"

// Claim is one module's use of some keys. It lasts only while something refers to it, as the scope does after
// [Claim.Keep].
type Claim struct {
	owner  string
	world  seam.World // nil outside a simulation
	alive  func() bool
	parent *Claim // see Within; may be nil
	watch  *Watch // if not nil, the claim has no world, refuses nobody, and is not refused

	// The table's lock guards the rest.
	places   []place
	cleanups []runtime.Cleanup
	released bool
}

type parentKey struct{}

// New returns a claim that has no keys yet. The owner is the subject of a sentence, as in "a pool".
func New(ctx context.Context, owner string) *Claim {
	c := &Claim{owner: owner, world: seam.From(ctx)}
	c.alive = lifeOf(c.world)
	c.parent, _ = ctx.Value(parentKey{}).(*Claim)
	return c
}

// Take is [New] and [Claim.Add].
func Take(ctx context.Context, st any, owner string, prefixes ...string) (*Claim, error) {
	c := New(ctx, owner)
	if err := c.Add(st, prefixes...); err != nil {
		return nil, err
	}
	return c, nil
}

// Add claims the keys of st that begin with one of the prefixes, or returns [ErrInUse] and claims none of them.
func (c *Claim) Add(st any, prefixes ...string) error {
	root, base := Locate(st)
	if !hasIdentity(root) {
		return nil
	}
	var wanted []place
	for _, prefix := range prefixes {
		wanted = append(wanted, place{store: root, prefix: base + prefix})
	}
	return claims.add(c, wanted)
}

// Release ends the claim, and all that were made within it. A second call does nothing.
func (c *Claim) Release() { claims.release(c) }

// Keep releases c when s ends, after all that s starts from now on.
func (c *Claim) Keep(s *registry.Scope) error {
	_, err := registry.Acquire(s, "keys of "+c.owner,
		func(context.Context) (*Claim, error) { return c, nil },
		func(context.Context, *Claim) error { c.Release(); return nil })
	if err != nil {
		c.Release()
	}
	return err
}

// Open calls open, and releases c if that fails or panics.
func (c *Claim) Open(open func() error) error {
	opened := false
	defer func() {
		if !opened {
			c.Release()
		}
	}()
	err := open()
	opened = err == nil
	return err
}

// Within returns a context for the owner's own parts. Their claims may have the keys of c, and end with c at the latest.
func (c *Claim) Within(ctx context.Context) context.Context {
	return context.WithValue(ctx, parentKey{}, c)
}

// Holder lets the parts of a module find its claim on a value that they are given, whatever their context is. A public
// type embeds it under an unexported alias.
type Holder struct{ claim *Claim }

// Holder returns one for c, which may be nil.
func (c *Claim) Holder() Holder { return Holder{c} }

func (h Holder) heldClaim() *Claim { return h.claim }

// WithinHeld is [Claim.Within] for the claim of a value that embeds a [Holder].
func WithinHeld(ctx context.Context, h interface{ heldClaim() *Claim }) context.Context {
	return h.heldClaim().Within(ctx)
}

// refuses reports whether c keeps another claim from its keys.
func (c *Claim) refuses(other *Claim) bool {
	// The worlds come first, since only the running simulation may be asked about its machines.
	if c.watch != nil || other.watch != nil || c.world != other.world {
		return false
	}
	ended := c.released || !c.alive() || c.parent != nil && c.parent.released
	return !ended && c != other && c != other.parent
}

func (c *Claim) refusal(wanted, held place, holder *Claim) error {
	shared := strings.TrimSuffix(max(wanted.prefix, held.prefix), "\x00")
	return fmt.Errorf("%w: %s needs those that begin with %q, and %s has them; %s", ErrInUse, c.owner, shared, holder.owner, remedy)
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
