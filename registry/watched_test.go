package registry

import (
	"reflect"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/mutation"
	"github.com/synodkit/synod/internal/thin"
)

// A Var may hold a task's context, which is an entry, or a component. Both change by their own rules,
// so the check for writes in place must leave them alone.
func TestContextsAndComponentsAreNotWatched(t *testing.T) {
	require.True(t, mutation.IsSynchronized(reflect.TypeFor[entry]()))
	require.True(t, mutation.IsHandle(reflect.TypeFor[struct{ State thin.Var[int] }]()))
}
