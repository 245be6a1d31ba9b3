package abci

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"time"

	cometbytes "github.com/cometbft/cometbft/libs/bytes"
	cometjson "github.com/cometbft/cometbft/libs/json"
	results "github.com/cometbft/cometbft/rpc/core/types"
	jsonrpc "github.com/cometbft/cometbft/rpc/jsonrpc/types"
	"github.com/cometbft/cometbft/types"
)

const genesisChunkBytes = 16 << 20

// genesisJSON is CometBFT's GenesisDoc with paramsJSON.
type genesisJSON struct {
	Time          time.Time                `json:"genesis_time"`
	ChainID       string                   `json:"chain_id"`
	InitialHeight int64                    `json:"initial_height"`
	Params        paramsJSON               `json:"consensus_params"`
	Validators    []types.GenesisValidator `json:"validators,omitempty"`
	AppHash       cometbytes.HexBytes      `json:"app_hash"`
	AppState      json.RawMessage          `json:"app_state,omitempty"`
}

// show encodes the genesis in CometBFT's format, whatever the format of the file. The result is a
// genesis of the same chain.
func (g genesis) show() ([]byte, error) {
	r := g.request
	doc := genesisJSON{r.Time, r.ChainId, r.InitialHeight, showParams(g.state.params()), nil, g.state.AppHash, r.AppStateBytes}
	if g.authority != "" {
		doc.Params.Authority = &authorityJSON{g.authority}
	}
	for _, v := range showValidators(r.Validators) {
		doc.Validators = append(doc.Validators, types.GenesisValidator{Address: v.Address, PubKey: v.PubKey, Power: v.VotingPower})
	}
	return cometjson.Marshal(doc)
}

// genesisRoutes serves the encoding that the function returns.
type genesisRoutes func() ([]byte, error)

func (encoded genesisRoutes) whole(*jsonrpc.Context) (map[string]json.RawMessage, error) {
	raw, err := encoded()
	if len(raw) > genesisChunkBytes {
		return nil, fmt.Errorf("the genesis has %d bytes, limit is %d; use genesis_chunked", len(raw), genesisChunkBytes)
	}
	return map[string]json.RawMessage{"genesis": raw}, err
}

func (encoded genesisRoutes) chunk(_ *jsonrpc.Context, number int) (*results.ResultGenesisChunk, error) {
	raw, err := encoded()
	if err != nil {
		return nil, err
	}
	total := (len(raw) + genesisChunkBytes - 1) / genesisChunkBytes
	if number < 0 || number >= total {
		return nil, fmt.Errorf("chunk is %d, want 0 to %d", number, total-1)
	}
	raw = raw[number*genesisChunkBytes:]
	data := base64.StdEncoding.EncodeToString(raw[:min(len(raw), genesisChunkBytes)])
	return &results.ResultGenesisChunk{ChunkNumber: number, TotalChunks: total, Data: data}, nil
}
