package client_test

import (
	"context"
	"fmt"
	"log"
	"slices"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/kvledger/client"
)

// A wallet lists the newest items of an account, and then follows its new ones.
func ExampleClient_Follow() {
	ctx, account := context.Background(), sign.PublicKey{}
	c, err := client.New("http://127.0.0.1:7700")
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	filter := client.Filter{Value: account.String()}
	page, err := c.History(ctx, filter, "")
	if err != nil {
		log.Fatal(err)
	}
	for _, item := range slices.Backward(page.Items) {
		fmt.Println(item.Height, item.Action, item.Receipt.Events)
	}
	for item, err := range c.Follow(ctx, filter, page.Latest) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(item.Height, item.Action, item.Receipt.Events)
	}
}
