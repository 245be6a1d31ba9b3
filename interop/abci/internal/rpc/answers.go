package rpc

import (
	pb "github.com/cometbft/cometbft/api/cometbft/abci/v1"
	cometbytes "github.com/cometbft/cometbft/libs/bytes"
	"github.com/cometbft/cometbft/types"
)

// These are CometBFT's answers and events with the messages of cometbft/api, in which the node receives and
// stores the application's results. The types of the linked CometBFT hold other Go types for the same messages.
type (
	infoJSON struct {
		Response pb.InfoResponse `json:"response"`
	}
	queryJSON struct {
		Response pb.QueryResponse `json:"response"`
	}
	committedJSON struct {
		CheckTx  pb.CheckTxResponse  `json:"check_tx"`
		TxResult pb.ExecTxResult     `json:"tx_result"`
		Hash     cometbytes.HexBytes `json:"hash"`
		Height   int64               `json:"height"`
	}
	txJSON struct {
		Hash     cometbytes.HexBytes `json:"hash"`
		Height   int64               `json:"height"`
		Index    uint32              `json:"index"`
		TxResult pb.ExecTxResult     `json:"tx_result"`
		Tx       types.Tx            `json:"tx"`
		Proof    types.TxProof       `json:"proof,omitempty"`
	}
	txSearchJSON struct {
		Txs        []*txJSON `json:"txs"`
		TotalCount int       `json:"total_count"`
	}
	txEventJSON     struct{ pb.TxResult }
	blockEventsJSON struct {
		Height int64      `json:"height"`
		Events []pb.Event `json:"events"`
		NumTxs int64      `json:"num_txs,string"`
	}
)
