package blocks

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"

	cometbytes "github.com/cometbft/cometbft/libs/bytes"

	"github.com/synodkit/synod/chain/sign"
)

// cometGenesis rewrites a genesis of the Cosmos SDK in CometBFT's format, which it leaves as it is.
// It takes app_state out, so that the application gets the bytes of the file.
func cometGenesis(raw []byte) (rest, appState []byte, err error) {
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(raw, &fields); err != nil {
		if syntax, ok := errors.AsType[*json.SyntaxError](err); ok { // a genesis may have millions of lines
			err = fmt.Errorf("line %d: %w", 1+bytes.Count(raw[:max(syntax.Offset-1, 0)], []byte("\n")), err)
		}
		return nil, nil, err
	}
	var height json.Number
	if json.Unmarshal(fields["initial_height"], &height) == nil && height != "" {
		fields["initial_height"] = fmt.Appendf(nil, "%q", height)
	}
	if err := liftConsensus(fields); err != nil {
		return nil, nil, fmt.Errorf(`the Cosmos SDK's "consensus" section: %w`, err)
	}
	if present(fields["consensus"]) && present(fields["app_hash"]) {
		var hash []byte
		if err := json.Unmarshal(fields["app_hash"], &hash); err != nil {
			return nil, nil, fmt.Errorf("app_hash: %w", err)
		}
		fields["app_hash"] = fmt.Appendf(nil, "%q", cometbytes.HexBytes(hash).String())
	}
	if present(fields["app_state"]) {
		appState = fields["app_state"]
	}
	delete(fields, "app_state")
	rest, err = json.Marshal(fields)
	return rest, appState, err
}

func present(value json.RawMessage) bool { return len(value) > 0 && string(value) != "null" }

func liftConsensus(fields map[string]json.RawMessage) error {
	if !present(fields["consensus"]) {
		return nil
	}
	var section map[string]json.RawMessage
	if err := json.Unmarshal(fields["consensus"], &section); err != nil {
		return err
	}
	for name, value := range section {
		switch to := map[string]string{"params": "consensus_params", "validators": "validators"}[name]; {
		case to == "":
			return fmt.Errorf(`it has a field %q, want "params" and "validators"`, name)
		case !present(value):
		case present(fields[to]):
			return fmt.Errorf("it has %q, and the file also has %q", name, to)
		default:
			fields[to] = value
		}
	}
	return nil
}

// hasEvidenceModule reports whether app_state has the section of the SDK's x/evidence.
func hasEvidenceModule(appState []byte) bool {
	var app struct{ Evidence *struct{} }
	return json.Unmarshal(appState, &app) == nil && app.Evidence != nil
}

// GentxValidators returns the validators that the genesis transactions of an SDK chain create, with
// powers in proportion to their stakes. State sync needs them without a call of InitChain.
func GentxValidators(appState []byte) (all Validators) {
	var app struct {
		Genutil struct {
			Txs []struct {
				Body struct {
					Messages []struct {
						Pubkey struct{ Key []byte }
						Value  struct{ Amount string }
					}
				}
			} `json:"gen_txs"`
		}
	}
	if json.Unmarshal(appState, &app) != nil {
		return nil
	}
	var stakes []*big.Int
	total := new(big.Int)
	for _, tx := range app.Genutil.Txs {
		for _, m := range tx.Body.Messages {
			key, err := sign.ParsePublicKey(m.Pubkey.Key)
			if stake, ok := new(big.Int).SetString(m.Value.Amount, 10); err == nil && ok && stake.Sign() > 0 {
				all, stakes = append(all, Validator{Key: key}), append(stakes, stake)
				total.Add(total, stake)
			}
		}
	}
	for i, stake := range stakes {
		all[i].Power = stake.Div(stake.Lsh(stake, 40), total).Int64()
	}
	return all
}
