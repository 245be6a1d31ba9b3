// Package thin has the shape of the real one.
package thin

import (
	"context"

	"kit/stm"
)

type Var[T any] interface {
	Get(*stm.Tx) T
	Set(*stm.Tx, T)
	Update(*stm.Tx, func(T) T)
	Load(context.Context) T
}
