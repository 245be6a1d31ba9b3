package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"time"

	rpc "github.com/cometbft/cometbft/rpc/client/http"
	"github.com/cometbft/cometbft/types"
	bank "github.com/cosmos/cosmos-sdk/x/bank/types"
	"golang.org/x/sync/errgroup"
)

type result struct {
	latencies []time.Duration // sorted
	rate      float64         // sends per second
	cpu       time.Duration   // of all nodes and applications, from start to end
}

// load first measures latency and then the rate. It starts a watcher for each node in tasks.
func (o options) load(ctx context.Context, tasks *errgroup.Group, txs [][][]byte) (r result, err error) {
	var nodes [validators]*endpoint
	for i := range nodes {
		if nodes[i], err = connect(ctx, tasks, fmt.Sprint("http://127.0.0.1:", o.port+portsPerNode*i+1)); err != nil {
			return r, err
		}
	}
	r.latencies = make([]time.Duration, o.samples)
	var clients errgroup.Group
	arrivals := rand.New(rand.NewPCG(1, 1))
	for i := 0; i < o.samples && ctx.Err() == nil; i++ {
		time.Sleep(time.Duration(arrivals.ExpFloat64() * float64(o.gap)))
		clients.Go(func() (err error) {
			r.latencies[i], err = nodes[i%validators].send(ctx, txs[i][0])
			return err
		})
	}
	if err := clients.Wait(); err != nil {
		return r, err
	}
	slices.Sort(r.latencies)
	start := time.Now()
	for i, own := range txs[o.samples:] {
		clients.Go(func() (err error) {
			for j := 0; err == nil && j < len(own); j++ {
				_, err = nodes[i%validators].send(ctx, own[j])
			}
			return err
		})
	}
	if err := clients.Wait(); err != nil {
		return r, err
	}
	r.rate = float64(o.clients*o.sends) / time.Since(start).Seconds()
	return r, checkBalance(ctx, nodes[:], int64(o.samples+o.clients*o.sends))
}

// checkBalance asks all nodes, since only one of them need have the last block.
func checkBalance(ctx context.Context, nodes []*endpoint, want int64) error {
	request, err := (&bank.QueryBalanceRequest{Address: recipient(), Denom: denom}).Marshal()
	if err != nil {
		return err
	}
	var got bank.QueryBalanceResponse
	for _, n := range nodes {
		answer, err := n.ABCIQuery(ctx, "/cosmos.bank.v1beta1.Query/Balance", request)
		if err == nil {
			err = got.Unmarshal(answer.Response.Value)
		}
		if err != nil || got.Balance != nil && got.Balance.Amount.Int64() == want {
			return err
		}
	}
	return fmt.Errorf("the recipient has %v after %d sends", got.Balance, want)
}

// endpoint is the RPC of one node.
type endpoint struct {
	*rpc.HTTP
	waiting sync.Map // from types.TxKey to a channel for the time of its block
}

// connect waits until the node is connected to all others and has made some blocks.
func connect(ctx context.Context, tasks *errgroup.Group, url string) (*endpoint, error) {
	// CometBFT closes a connection that has been idle for 10 s, which would race with a request.
	transport := &http.Transport{MaxIdleConnsPerHost: 32, MaxConnsPerHost: 32, IdleConnTimeout: 3 * time.Second}
	client, err := rpc.NewWithClient(url, "/websocket", &http.Client{Transport: transport})
	if err != nil {
		return nil, err
	}
	n := &endpoint{HTTP: client}
	for !n.ready(ctx) {
		time.Sleep(100 * time.Millisecond)
		if ctx.Err() != nil {
			return nil, fmt.Errorf("waiting for %s: %w", url, ctx.Err())
		}
	}
	if err := n.Start(); err != nil {
		return nil, err
	}
	blocks, err := n.Subscribe(ctx, "", "tm.event='NewBlockEvents'", 10_000)
	if err != nil {
		return nil, err
	}
	tasks.Go(func() error {
		for {
			select {
			case <-ctx.Done():
				return n.Stop()
			case event := <-blocks:
				if b, now := event.Data.(types.EventDataNewBlockEvents), time.Now(); b.NumTxs > 0 {
					tasks.Go(func() error { return n.release(ctx, b.Height, now) })
				}
			}
		}
	})
	return n, nil
}

func (n *endpoint) ready(ctx context.Context) bool {
	status, err1 := n.Status(ctx)
	network, err2 := n.NetInfo(ctx)
	return err1 == nil && err2 == nil && status.SyncInfo.LatestBlockHeight >= 2 && !status.SyncInfo.CatchingUp && network.NPeers == validators-1
}

// release wakes the clients whose transactions are in a block.
func (n *endpoint) release(ctx context.Context, height int64, announced time.Time) error {
	b, err := n.Block(ctx, &height)
	if ctx.Err() != nil {
		return nil
	} else if err != nil {
		return err
	}
	for _, tx := range b.Block.Txs {
		if client, ok := n.waiting.LoadAndDelete(tx.Key()); ok {
			client.(chan time.Time) <- announced
		}
	}
	return nil
}

// send returns how long a transaction took to commit.
func (n *endpoint) send(ctx context.Context, tx types.Tx) (time.Duration, error) {
	committed, start := make(chan time.Time, 1), time.Now()
	n.waiting.Store(tx.Key(), committed)
	if verdict, err := n.BroadcastTxSync(ctx, tx); err != nil {
		return 0, err
	} else if verdict.Code != 0 {
		return 0, fmt.Errorf("CheckTx: %s", verdict.Log)
	}
	select {
	case at := <-committed:
		return at.Sub(start), nil
	case <-ctx.Done():
		return 0, fmt.Errorf("waiting for transaction %X: %w", tx.Hash(), ctx.Err())
	}
}
