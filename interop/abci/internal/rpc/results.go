package rpc

import (
	pb "github.com/cometbft/cometbft/api/cometbft/abci/v1"
	typespb "github.com/cometbft/cometbft/api/cometbft/types/v1"
	cryptopb "github.com/cometbft/cometbft/proto/tendermint/crypto"
	jsonrpc "github.com/cometbft/cometbft/rpc/jsonrpc/types"
)

// validatorUpdateJSON has the key as CometBFT 0.38 spells it and as 1.0 does. Each client ignores
// the other's fields.
type validatorUpdateJSON struct {
	PubKey      cryptopb.PublicKey `json:"pub_key"`
	Power       int64              `json:"power,omitempty"`
	PubKeyBytes []byte             `json:"pub_key_bytes"`
	PubKeyType  string             `json:"pub_key_type"`
}

func showUpdates(updates []pb.ValidatorUpdate) (shown []validatorUpdateJSON) {
	for _, u := range updates {
		key := cryptopb.PublicKey{Sum: &cryptopb.PublicKey_Ed25519{Ed25519: u.PubKeyBytes}}
		shown = append(shown, validatorUpdateJSON{key, u.Power, u.PubKeyBytes, u.PubKeyType})
	}
	return shown
}

// blockResultsJSON is CometBFT's ResultBlockResults with validatorUpdateJSON.
type blockResultsJSON struct {
	Height     int64                    `json:"height"`
	TxResults  []*pb.ExecTxResult       `json:"txs_results"`
	Events     []pb.Event               `json:"finalize_block_events"`
	Validators []validatorUpdateJSON    `json:"validator_updates"`
	Params     *typespb.ConsensusParams `json:"consensus_param_updates"`
	AppHash    []byte                   `json:"app_hash"`
}

// finalizeJSON is CometBFT's FinalizeBlockResponse with validatorUpdateJSON.
type finalizeJSON struct {
	Height     int64                    `json:"-"`
	TxResults  []*pb.ExecTxResult       `json:"tx_results,omitempty"`
	Events     []pb.Event               `json:"events,omitempty"`
	Validators []validatorUpdateJSON    `json:"validator_updates"`
	Params     *typespb.ConsensusParams `json:"consensus_param_updates,omitempty"`
	AppHash    []byte                   `json:"app_hash,omitempty"`
}

func showResults(height int64, r *pb.FinalizeBlockResponse) blockResultsJSON {
	return blockResultsJSON{height, r.TxResults, r.Events, showUpdates(r.ValidatorUpdates), r.ConsensusParamUpdates, r.AppHash}
}

func (r *Server) blockResults(c *jsonrpc.Context, requested *int64) (*blockResultsJSON, error) {
	height, err := r.height(c, requested, 0)
	if err != nil {
		return nil, err
	}
	response, err := r.Blocks.ResponseAt(height)
	if err != nil {
		return nil, r.explainPruned(c.Context(), height, err)
	}
	return new(showResults(height, response)), nil
}
