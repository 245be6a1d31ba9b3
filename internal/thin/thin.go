package thin

import (
	"context"

	"github.com/synodkit/synod/stm"
)

// Var is a *stm.Var[T].
type Var[T any] interface {
	Get(*stm.Tx) T
	Set(*stm.Tx, T)
	Update(*stm.Tx, func(T) T)
	Load(context.Context) T
}

// Map is a *sync.Map, which is generic inside.
type Map interface {
	Load(key any) (any, bool)
	LoadOrStore(key, value any) (any, bool)
	Delete(key any)
	Range(func(key, value any) bool)
}
