package dataflow

import "context"

// Value is a result that is computed once.
type Value[T any] struct {
	node   *node
	result T // written before the node finishes
}

// Wait returns the result. Its error is an [*Error] if the value or one of its inputs failed, or else
// says why the graph or ctx ended. It may also be called after Run has returned.
func (v *Value[T]) Wait(ctx context.Context) (none T, err error) {
	if err := v.node.wait(ctx); err != nil {
		return none, err
	}
	return v.result, nil
}

// New declares a value without inputs. The name appears in errors and in dumps of the scope.
func New[T any](g *Graph, name string, f func(context.Context) (T, error)) *Value[T] {
	return declare(g, name, f)
}

// From declares a value with one input. Inputs must belong to g; another graph's cause a panic.
func From[A, T any](g *Graph, name string, a *Value[A], f func(context.Context, A) (T, error)) *Value[T] {
	return declare(g, name, func(ctx context.Context) (T, error) { return f(ctx, a.result) }, a.node)
}

// From2 declares a value with two inputs.
func From2[A, B, T any](g *Graph, name string, a *Value[A], b *Value[B], f func(context.Context, A, B) (T, error)) *Value[T] {
	return declare(g, name, func(ctx context.Context) (T, error) { return f(ctx, a.result, b.result) }, a.node, b.node)
}

// From3 declares a value with three inputs. For more of different types, combine some into a struct.
func From3[A, B, C, T any](g *Graph, name string, a *Value[A], b *Value[B], c *Value[C], f func(context.Context, A, B, C) (T, error)) *Value[T] {
	return declare(g, name, func(ctx context.Context) (T, error) { return f(ctx, a.result, b.result, c.result) }, a.node, b.node, c.node)
}

// All declares a value that holds the results of any number of inputs, in their order.
func All[T any](g *Graph, name string, inputs ...*Value[T]) *Value[[]T] {
	nodes, places := make([]*node, len(inputs)), make([]*T, len(inputs))
	for i, v := range inputs {
		nodes[i], places[i] = v.node, &v.result
	}
	return declare(g, name, func(context.Context) ([]T, error) {
		results := make([]T, len(places))
		for i, p := range places {
			results[i] = *p
		}
		return results, nil
	}, nodes...)
}

func declare[T any](g *Graph, name string, f func(context.Context) (T, error), inputs ...*node) *Value[T] {
	v := new(Value[T])
	v.node = g.start(name, inputs, func(ctx context.Context) (err error) {
		v.result, err = f(ctx)
		return err
	})
	return v
}
