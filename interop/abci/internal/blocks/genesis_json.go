package blocks

import (
	"encoding/json"
	"time"

	pb "github.com/cometbft/cometbft/api/cometbft/abci/v1"
	"github.com/cometbft/cometbft/crypto/ed25519"
	cometbytes "github.com/cometbft/cometbft/libs/bytes"
	cometjson "github.com/cometbft/cometbft/libs/json"
	"github.com/cometbft/cometbft/types"
)

// ShowValidators leaves out the updates with other keys than Ed25519, which change no set.
func ShowValidators(updates []pb.ValidatorUpdate) (shown []*types.Validator) {
	for _, u := range updates {
		if u.PubKeyType == ed25519.KeyType {
			shown = append(shown, types.NewValidator(ed25519.PubKey(u.PubKeyBytes), u.Power))
		}
	}
	return shown
}

// genesisJSON is CometBFT's GenesisDoc with ParamsJSON.
type genesisJSON struct {
	Time          time.Time                `json:"genesis_time"`
	ChainID       string                   `json:"chain_id"`
	InitialHeight int64                    `json:"initial_height"`
	Params        ParamsJSON               `json:"consensus_params"`
	Validators    []types.GenesisValidator `json:"validators,omitempty"`
	AppHash       cometbytes.HexBytes      `json:"app_hash"`
	AppState      json.RawMessage          `json:"app_state,omitempty"`
}

// Show encodes the genesis in CometBFT's format, whatever the format of the file. The result is a
// genesis of the same chain.
func (g Genesis) Show() ([]byte, error) {
	r := g.Request
	doc := genesisJSON{r.Time, r.ChainId, r.InitialHeight, ShowParams(g.State.ConsensusParams()), nil, g.State.AppHash, r.AppStateBytes}
	if g.Authority != "" {
		doc.Params.Authority = &authorityJSON{g.Authority}
	}
	for _, v := range ShowValidators(r.Validators) {
		doc.Validators = append(doc.Validators, types.GenesisValidator{Address: v.Address, PubKey: v.PubKey, Power: v.VotingPower})
	}
	return cometjson.Marshal(doc)
}
