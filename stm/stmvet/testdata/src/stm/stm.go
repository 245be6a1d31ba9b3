// Package stm is a fork whose import path has no prefix. So are env and registry beside it.
package stm

import "context"

type Tx struct{}

func Query(ctx context.Context) {}
func OrElse(tx *Tx)             {}
