// Command receipts is a pool and a chain on one store, which the upgrade tests build from each tree.
// With -write it runs the word "own", which it has submitted, and the word "foreign", which it has not, and
// adds blocks until the pool has forgotten both. Otherwise it submits both again, and prints the answers.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store/pebble"
)

const k = 2

// words is a ledger in which each block has one word, and no word runs twice.
type words struct{}

func (words) Parse(raw []byte) (string, error)             { return string(raw), nil }
func (words) Transactions(b chain.Block) ([][]byte, error) { return [][]byte{b.Body}, nil }

func (words) Check(state []string, word string) ([]string, error) {
	if slices.Contains(state, word) {
		return nil, fmt.Errorf("%q is taken", word)
	}
	return slices.Concat(state, []string{word}), nil
}

func (l words) Apply(state []string, b chain.Block) ([]string, error) {
	return l.Check(state, string(b.Body))
}

type node struct {
	chain *chainsel.Chain[[]string]
	pool  *mempool.Pool[[]string, string]
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	dir := flag.String("dir", "", "the store's directory")
	write := flag.Bool("write", false, "run both words")
	flag.Parse()
	must(0, registry.Run(context.Background(), func(ctx context.Context, s *registry.Scope) error {
		st := must(pebble.Open(s, *dir+"/db", pebble.Config{}))
		var n node
		n.chain = must(chainsel.Open(ctx, s, chainsel.Config[[]string]{
			Genesis: chain.Tip{Point: chain.Point{Hash: chain.HashOf([]byte("words"))}},
			Ledger:  words{}, Store: st, K: k,
			CheckHeader: func(*chain.Header) error { return nil },
		}))
		n.pool = must(mempool.Open(ctx, s, mempool.Config[[]string, string]{
			Ledger: words{}, Store: st, Selection: n.chain.Selected, Block: n.chain.Block, K: k, BlockAt: n.chain.BlockAt,
			Limits: mempool.Limits{HistoryMax: 1},
		}))
		if *write {
			n.write(ctx)
		} else {
			n.submitAgain(ctx)
		}
		return nil
	}))
}

func (n node) write(ctx context.Context) {
	must(n.pool.Submit(ctx, []byte("own")))
	n.forge(ctx, "own")
	n.forge(ctx, "foreign")
	for i := range 4 * k {
		word := fmt.Sprint("later", i)
		must(n.pool.Submit(ctx, []byte(word))) // it returns once the journal's earlier changes are durable
		n.forge(ctx, word)
	}
}

func (n node) forge(ctx context.Context, word string) {
	tip, body := must(stm.Query(ctx, n.chain.Tip)), []byte(word)
	header := chain.NewHeader(chain.Fields{
		Slot: tip.Point.Slot + 1, BlockNo: tip.BlockNo + 1, Prev: tip.Point.Hash,
		BodyHash: chain.HashOf(body), BodySize: uint32(len(body)),
	}, nil)
	added := must(n.chain.AddBlock(ctx, must(chain.NewBlock(header, body))))
	must(0, must(added.Wait(ctx)).Err)
}

func (n node) submitAgain(ctx context.Context) {
	for _, word := range []string{"own", "foreign"} {
		switch _, err := n.pool.Submit(ctx, []byte(word)); {
		case errors.Is(err, mempool.ErrUnsure):
			fmt.Println(word + ": unsure")
		case errors.Is(err, mempool.ErrRefused):
			fmt.Println(word + ": refused")
		default:
			fmt.Println(word+":", err)
		}
	}
}
