//go:build wide

package upgrade

import (
	"fmt"
	"slices"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/home"
)

// load submits transfers and remembers the accepted ones. Each node has its own paying account,
// so a transfer never depends on one that only another node knows.
type load struct {
	*network
	home     home.Home
	nonces   [size]uint64
	accepted []chain.Hash
}

func newLoad(w *network) *load {
	h, err := home.Open(w.dir)
	require.NoError(w.t, err)
	return &load{network: w, home: h}
}

func (l *load) payee() coin.Address { return coin.AddressOf(l.home.Load[size].Public()) }

func (l *load) transfer(account int, nonce uint64) []byte {
	t := coin.Transfer{To: l.payee(), Amount: 1, Fee: coin.FeeMin, Nonce: nonce}
	return coin.Sign(l.home.Load[account], l.home.Genesis.Hash(), t).Bytes()
}

// bursts gives one node after the other enough transfers for a compact block.
func (l *load) bursts() {
	for i, n := range l.nodes {
		var raws [][]byte
		for k := range uint64(150) {
			raws = append(raws, l.transfer(i, l.nonces[i]+k))
		}
		client, err := api.NewClient(n.url())
		require.NoError(l.t, err)
		for k, err := range client.SubmitBatch(l.t.Context(), raws) {
			require.NoError(l.t, err)
			l.nonces[i]++
			l.accepted = append(l.accepted, chain.HashOf(raws[k]))
		}
		client.Close()
		l.advance(1)
	}
}

// submit sends one transfer to a node and reports whether the node accepted it.
func (l *load) submit(n *server) bool {
	ctx, i := l.t.Context(), slices.Index(l.nodes, n)
	client, err := api.NewClient(n.url())
	require.NoError(l.t, err)
	defer client.Close()
	id, err := client.Submit(ctx, l.transfer(i, l.nonces[i]))
	if err != nil {
		return false // the next call sends the same transfer again
	}
	l.nonces[i]++
	l.accepted = append(l.accepted, id)
	return true
}

// advance keeps submitting until every running node is the given number of blocks beyond the
// highest block that any of them had before.
func (l *load) advance(blocks uint64) {
	l.t.Helper()
	running := slices.DeleteFunc(slices.Clone(l.nodes), func(n *server) bool { return n.process == nil })
	var target uint64
	for _, n := range running {
		target = max(target, l.status(n).Height+blocks)
		await(l.t, n.name+" accepts a transfer", func() bool { return l.submit(n) })
	}
	await(l.t, fmt.Sprintf("%d nodes reach block %d", len(running), target), func() bool {
		reached := true
		for _, n := range running {
			l.submit(n)
			reached = reached && l.status(n).Height >= target
		}
		return reached
	})
}

// settle waits until all nodes share a chain that contains every accepted transfer.
func (l *load) settle() {
	l.t.Helper()
	await(l.t, fmt.Sprintf("all nodes agree on the %d accepted transfers", len(l.accepted)), func() bool {
		copies := map[chain.Hash]int{}
		included := map[chain.Hash]bool{}
		for _, n := range l.nodes {
			for _, b := range l.chain(n) {
				if copies[b.Hash]++; copies[b.Hash] == size {
					for _, t := range b.Transfers {
						included[t.Hash] = true
					}
				}
			}
		}
		return !slices.ContainsFunc(l.accepted, func(id chain.Hash) bool { return !included[id] })
	})
}
