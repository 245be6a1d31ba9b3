package payments

import (
	"encoding/json"
	"net/http"
)

const (
	batchSize    = 500
	backlogBytes = 256 << 10 // a block's worth, beyond which a node takes no batch
)

func payInBatchesAndReplay(net *network) {
	batches := signBatches(net)
	net.measurePayments("pay", func() {
		for i, txs := range batches {
			n := net.nodes[i%validators]
			await(net.b, "a batch is accepted", func() bool {
				if n.status().Mempool.Bytes <= backlogBytes {
					txs = submit(n, txs)
				}
				return len(txs) == 0
			})
		}
	})
	replay(net)
}

// signBatches returns the payments in hexadecimal. Batch i is for validator i modulo their number.
func signBatches(net *network) (batches [][]string) {
	for from := 0; from < *batched; from += batchSize {
		var txs []string
		for i := from; i < min(from+batchSize, *batched); i++ {
			sender := i*validators%senders + len(batches)%validators
			txs = append(txs, net.sign(sender, i%accounts))
		}
		batches = append(batches, txs)
	}
	return batches
}

// submit returns the payments for which the node has had no room.
func submit(n *node, txs []string) (left []string) {
	body, err := json.Marshal(map[string][]string{"txs": txs})
	check(n.b, err)
	var answer struct {
		Results []struct {
			Status int
			Error  string
		}
	}
	check(n.b, n.call("POST", "/txs", body, &answer))
	for i, r := range answer.Results {
		switch r.Status {
		case http.StatusAccepted:
		case http.StatusServiceUnavailable:
			left = append(left, txs[i])
		default:
			n.b.Fatalf("a payment got status %d: %s", r.Status, r.Error)
		}
	}
	return left
}

// replay measures a new node that executes the whole chain.
func replay(net *network) {
	var height uint64
	for _, n := range net.nodes {
		height = max(height, n.status().Height)
	}
	newcomer := net.launch(validators)
	defer newcomer.stop()
	// The clock cannot start at the first block, since the tip may pass many payments in its first move.
	await(net.b, "the new node has a peer", func() bool { return newcomer.status().Peers > 0 })
	net.side.measure("replay", []*node{newcomer}, func() {
		await(net.b, "the new node has caught up", func() bool { return newcomer.status().Height >= height })
	})
}
