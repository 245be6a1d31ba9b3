package rpc

import (
	"encoding/base64"
	"encoding/json"
	"fmt"

	results "github.com/cometbft/cometbft/rpc/core/types"
	jsonrpc "github.com/cometbft/cometbft/rpc/jsonrpc/types"
)

const genesisChunkBytes = 16 << 20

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
