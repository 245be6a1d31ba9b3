package blocks

import (
	pb "github.com/cometbft/cometbft/api/cometbft/abci/v1"
	"github.com/cometbft/cometbft/crypto/merkle"
)

// ResultsHash returns the hash that the next header has for the results of a block's transactions. As in
// CometBFT, it leaves out the logs and events, which may differ between nodes.
func ResultsHash(results []*pb.ExecTxResult) []byte {
	leaves := make([][]byte, len(results))
	for i, r := range results {
		agreed := pb.ExecTxResult{Code: r.Code, Data: r.Data, GasWanted: r.GasWanted, GasUsed: r.GasUsed}
		leaves[i], _ = agreed.Marshal() // numbers and bytes always encode
	}
	return merkle.HashFromByteSlices(leaves)
}
