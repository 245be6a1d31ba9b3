package compat

import "kit/stm"

type Tx stm.Tx

type Var[T any] struct{}

func (v *Var[T]) Get(tx *Tx) (x T) { return x }
