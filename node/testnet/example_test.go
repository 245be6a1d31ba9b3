package testnet_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/testnet"
	"github.com/synodkit/synod/node/testnet/spec"
)

// blockCounter is the smallest ledger: it counts blocks, and has no transactions. examples/notary
// adds transactions, queries and a wallet.
type blockCounter struct{}

func (blockCounter) Parse([]byte) (struct{}, error)              { return struct{}{}, errors.New("no transactions") }
func (blockCounter) Check(count int, _ struct{}) (int, error)    { return count, nil }
func (blockCounter) Body(int, chain.Slot, []struct{}) []byte     { return nil }
func (blockCounter) Transactions(chain.Block) ([][]byte, error)  { return nil, nil }
func (blockCounter) Apply(count int, _ chain.Block) (int, error) { return count + 1, nil }

// A ledger runs on two local nodes until they have three blocks. A program would pass the same
// description to testnet.Main.
func ExampleRun() {
	ledger := spec.Ledger[int, struct{}]{
		Name: "counter",
		Open: func(context.Context, spec.Node) (node.Config[int, struct{}], error) {
			return node.Config[int, struct{}]{Ledger: blockCounter{}}, nil
		},
	}
	var out bytes.Buffer
	args := strings.Fields("up --nodes 2 --consensus tendermint --slot 100ms --until-block 3 --base-port 0 --json")
	if err := testnet.Run(context.Background(), ledger, args, &out, io.Discard); err != nil {
		fmt.Println(err)
		return
	}
	var summary struct {
		Nodes     int
		Converged bool
	}
	lines := strings.Split(strings.TrimSpace(out.String()), "\n")
	if err := json.Unmarshal([]byte(lines[len(lines)-1]), &summary); err != nil {
		fmt.Println(err)
		return
	}
	fmt.Printf("%+v\n", summary)
	// Output: {Nodes:2 Converged:true}
}
