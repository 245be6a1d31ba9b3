package keyclaim

import (
	"context"

	"github.com/synodkit/synod/registry"
)

// Keep releases c when s ends, after all that s starts from now on. If s is closing, Keep releases c at once.
func (c *Claim) Keep(s *registry.Scope) error {
	_, err := registry.Acquire(s, "keys of "+c.owner,
		func(context.Context) (*Claim, error) { return c, nil },
		func(context.Context, *Claim) error { c.Release(); return nil })
	if err != nil {
		c.Release()
	}
	return err
}
