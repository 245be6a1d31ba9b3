package seam

import (
	"context"
	"reflect"
)

// Refusable returns task in a form that learns when a scope declines to start it: refused is then
// called in its place, with the scope's context and error. Scope.Go returns nothing, so a package
// that is handed that method as a value has no other way to know that it need not wait.
//
// The result is recognized by its code, so it must reach Scope.Go unwrapped, and there must be only
// one copy of that code.
//
//go:noinline
func Refusable(task func(ctx context.Context) error, refused func(ctx context.Context, err error)) func(ctx context.Context) error {
	return func(ctx context.Context) error {
		if r, ok := ctx.(refusal); ok {
			refused(r.Context, r.err)
			return nil
		}
		return task(ctx)
	}
}

// refusal is the argument that tells a Refusable task not to run.
type refusal struct {
	context.Context
	err error
}

// Refuse tells task that it will not be started, if it was made by Refusable. Any other function is
// not called.
func Refuse(ctx context.Context, task func(ctx context.Context) error, err error) {
	if reflect.ValueOf(task).Pointer() == reflect.ValueOf(Refusable(nil, nil)).Pointer() {
		_ = task(refusal{ctx, err})
	}
}
