package socket

import (
	"fmt"

	pb "github.com/cometbft/cometbft/api/cometbft/abci/v1"
	typespb "github.com/cometbft/cometbft/api/cometbft/types/v1"
	"google.golang.org/protobuf/encoding/protowire"
)

// ABCI 2.1 moved a validator's key and the type of CheckTx to new fields, and reserved the old ones.
// No call tells an application's version, and protobuf skips unknown fields. So requests carry both
// forms, and responses may have either.
const (
	oldCheckTxType = 2
	oldRecheck     = 1
	oldPublicKey   = 1
	oldEd25519     = 1

	initChainRequestValidators  = 4
	initChainResponseValidators = 2
	finalizeResponseValidators  = 3
)

// One field of the consensus parameters is "synchrony" in CometBFT 1.0, and "authority" from 0.39 on.
const (
	paramsAuthority = 6
	authorityText   = 1
	paramsUnused    = 15 // no release has this field

	initChainRequestParams  = 3
	initChainResponseParams = 1
	finalizeResponseParams  = 4
)

// KeyTypes returns the types of validator keys in CometBFT 0.38 to 0.40 and 1.0, in the order of their
// fields in the message PublicKey.
func KeyTypes() []string {
	return []string{"ed25519", "secp256k1", "bls12_381", "ml_dsa_65", "secp256k1eth"}
}

func encode(r request) ([]byte, error) {
	raw, err := r.Marshal()
	if check, ok := r.(*pb.CheckTxRequest); ok && check.Type == pb.CHECK_TX_TYPE_RECHECK {
		raw = protowire.AppendVarint(protowire.AppendTag(raw, oldCheckTxType, protowire.VarintType), oldRecheck)
	}
	return raw, err
}

// initChainRequest has Ed25519 validators only.
type initChainRequest struct {
	pb.InitChainRequest
	authority string
}

// Marshal encodes the validators in both forms, and an authority in place of the synchrony parameters.
func (r initChainRequest) Marshal() ([]byte, error) {
	var bridged []byte
	if r.authority != "" {
		params := *r.ConsensusParams
		params.Synchrony = nil
		raw, err := params.Marshal()
		if err != nil {
			return nil, err
		}
		raw = appendField(raw, paramsAuthority, appendField(nil, authorityText, []byte(r.authority)))
		bridged = appendField(bridged, initChainRequestParams, raw)
		r.ConsensusParams = nil
	}
	for _, v := range r.Validators {
		raw, err := v.Marshal()
		if err != nil {
			return nil, err
		}
		raw = appendField(raw, oldPublicKey, appendField(nil, oldEd25519, v.PubKeyBytes))
		bridged = appendField(bridged, initChainRequestValidators, raw)
	}
	r.Validators = nil
	raw, err := r.InitChainRequest.Marshal()
	return append(raw, bridged...), err
}

// decode may modify raw.
func decode(raw []byte, into interface{ Unmarshal([]byte) error }) error {
	switch r := into.(type) {
	case *pb.InitChainResponse:
		hideAuthority(fields(raw, initChainResponseParams))
		if err := r.Unmarshal(raw); err != nil {
			return err
		}
		return readOldKeys(r.Validators, fields(raw, initChainResponseValidators))
	case *pb.FinalizeBlockResponse:
		hideAuthority(fields(raw, finalizeResponseParams))
		if err := r.Unmarshal(raw); err != nil {
			return err
		}
		return readOldKeys(r.ValidatorUpdates, fields(raw, finalizeResponseValidators))
	}
	return into.Unmarshal(raw)
}

// hideAuthority renumbers the authority in encoded parameters, so that the decoder skips it. Only the
// application interprets it. A field that is also valid as synchrony parameters stays: earlier releases
// read it so, and all must reach the same state.
func hideAuthority(encoded [][]byte) {
	for _, params := range encoded {
		for len(params) > 0 {
			_, _, size := protowire.ConsumeField(params)
			if size < 0 {
				return // the decoder reports it
			}
			isAuthority := uint64(params[0]) == protowire.EncodeTag(paramsAuthority, protowire.BytesType)
			if isAuthority && new(typespb.ConsensusParams).Unmarshal(params[:size]) != nil {
				params[0] = byte(protowire.EncodeTag(paramsUnused, protowire.BytesType))
			}
			params = params[size:]
		}
	}
}

func readOldKeys(updates []pb.ValidatorUpdate, encoded [][]byte) error {
	if len(updates) != len(encoded) {
		return fmt.Errorf("malformed list of %d validator updates", len(updates))
	}
	for i, raw := range encoded {
		for _, key := range fields(raw, oldPublicKey) {
			for place, kind := range KeyTypes() {
				for _, b := range fields(key, protowire.Number(oldEd25519+place)) {
					updates[i].PubKeyType, updates[i].PubKeyBytes = kind, b
				}
			}
		}
	}
	return nil
}
