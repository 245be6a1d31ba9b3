package dataflow_test

import (
	"context"
	"fmt"

	"github.com/synodkit/synod/sync/dataflow"
)

// Each value is computed once, as soon as its inputs are there. Tax and shipping run concurrently.
func ExampleFrom() {
	err := dataflow.Run(context.Background(), func(ctx context.Context, g *dataflow.Graph) error {
		price := dataflow.New(g, "price", func(context.Context) (int, error) { return 200, nil })
		tax := dataflow.From(g, "tax", price, func(_ context.Context, price int) (int, error) { return price / 10, nil })
		shipping := dataflow.New(g, "shipping", func(context.Context) (int, error) { return 5, nil })
		total := dataflow.From3(g, "total", price, tax, shipping, func(_ context.Context, price, tax, shipping int) (int, error) {
			return price + tax + shipping, nil
		})
		sum, err := total.Wait(ctx)
		fmt.Println(sum)
		return err
	})
	fmt.Println(err)
	// Output:
	// 225
	// <nil>
}
