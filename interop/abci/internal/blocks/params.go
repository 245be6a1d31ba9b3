package blocks

import (
	"encoding/json"
	"fmt"
	"slices"

	pb "github.com/cometbft/cometbft/api/cometbft/abci/v1"
	typespb "github.com/cometbft/cometbft/api/cometbft/types/v1"
	"github.com/cometbft/cometbft/crypto/ed25519"
	"github.com/cometbft/cometbft/types"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/interop/abci/internal/socket"
)

func (s State) otherKeyTypes() []string {
	return slices.DeleteFunc(s.ConsensusParams().Validator.PubKeyTypes, func(kind string) bool { return kind == ed25519.KeyType })
}

// VotingUpdates leaves out the validators with other keys that CometBFT would accept. Once a chain's
// parameters allow such keys, anybody with stake could otherwise stop it. This needs no rule version,
// because earlier releases stop at such a block.
func (s State) VotingUpdates(r *pb.FinalizeBlockResponse) []pb.ValidatorUpdate {
	return slices.DeleteFunc(slices.Clone(r.ValidatorUpdates), func(u pb.ValidatorUpdate) bool {
		if u.PubKeyType == ed25519.KeyType {
			return false
		}
		return u.Power == 0 || u.Power > 0 && slices.Contains(s.otherKeyTypes(), u.PubKeyType)
	})
}

func checkParams(p Params) error { return withKnownKeys(p).check() }

// withKnownKeys returns parameters for validation, without the types of keys that only other releases or
// builds of CometBFT know.
func withKnownKeys(p Params) Params {
	p.Validator.PubKeyTypes = slices.Clone(p.Validator.PubKeyTypes)
	for i, kind := range p.Validator.PubKeyTypes {
		if slices.Contains(socket.KeyTypes(), kind) {
			p.Validator.PubKeyTypes[i] = ed25519.KeyType
		}
	}
	return p
}

// withAppVersion returns s with the version that Info gave the founders. The first block records it,
// because a node that replays the chain may run a later release.
func (s State) withAppVersion(b Block) State {
	if b.Extra != nil && b.Extra.AppVersion != 0 {
		s.Params, _ = s.updatedParams(&typespb.ConsensusParams{Version: &typespb.VersionParams{App: b.Extra.AppVersion}}) // any is valid
	}
	return s
}

// unknownParams returns the consensus parameters that a genesis in CometBFT's format sets, and the node does not know.
func unknownParams(genesis []byte) (names []string) {
	type sections map[string]map[string]json.RawMessage
	var doc struct {
		Params sections `json:"consensus_params"`
	}
	var known sections
	shown, _ := json.Marshal(ParamsJSON{}) // it has only numbers and strings
	_ = json.Unmarshal(shown, &known)
	_ = json.Unmarshal(genesis, &doc) // a section that is no object stays nil
	for section, values := range doc.Params {
		if values == nil && known[section] == nil {
			names = append(names, section)
		}
		for name, value := range values {
			if known[section][name] == nil && present(value) && string(value) != `""` {
				names = append(names, section+"."+name)
			}
		}
	}
	slices.Sort(names)
	return names
}

// ParamWarnings says where the chain asks for more than the node does.
func (s State) ParamWarnings() (all []string) {
	warn := func(format string, values ...any) { all = append(all, fmt.Sprintf(format, values...)) }
	p := s.ConsensusParams()
	if other := s.otherKeyTypes(); len(other) > 0 {
		warn("validator.pub_key_types allows %q, but only ed25519 keys can vote", other)
	}
	version := s.Version
	if len(s.Last) == 0 { // the first block sets it
		version = NewestVersion
	}
	if room := s.TxRoom(version); room < s.expectedBytes() {
		warn("block.max_bytes is %d, but blocks of version %d hold %d bytes of transactions", p.Block.MaxBytes, version, room)
	}
	if version < 2 && p.Evidence != DefaultParams().Evidence {
		warn("the evidence parameters have no effect on blocks of version %d", version)
	}
	if p.Synchrony != (Synchrony{}) && p.Synchrony != DefaultParams().Synchrony {
		warn("synchrony.precision and synchrony.message_delay have no effect")
	}
	if p.Feature.PbtsEnableHeight > 0 {
		warn("feature.pbts_enable_height has no effect, since block time is always the proposer's")
	}
	if len(s.Next) > consensus.MembersMax/2 || s.Next.Total() > types.MaxTotalVotingPower/2 {
		warn("the validators are over halfway to the limits of %d keys and a power of %d, where the chain stops", consensus.MembersMax, types.MaxTotalVotingPower)
	}
	return all
}

// ParamsJSON is the ConsensusParams of CometBFT 1.0, with the section "abci" of 0.38.
type ParamsJSON struct {
	Block     types.BlockParams     `json:"block"`
	Evidence  types.EvidenceParams  `json:"evidence"`
	Validator types.ValidatorParams `json:"validator"`
	Version   types.VersionParams   `json:"version"`
	Synchrony Synchrony             `json:"synchrony"`
	Feature   Features              `json:"feature"`
	ABCI      abciParamsJSON        `json:"abci"`
	Authority *authorityJSON        `json:"authority,omitempty"` // only in the genesis
}

type abciParamsJSON struct {
	VoteExtensionsEnableHeight int64 `json:"vote_extensions_enable_height"`
}

// ShowParams returns the parameters for clients of both 0.38 and 1.0.
func ShowParams(p Params) ParamsJSON {
	return ParamsJSON{p.Block, p.Evidence, p.Validator, p.Version, p.Synchrony, p.Feature, abciParamsJSON{p.Feature.VoteExtensionsEnableHeight}, nil}
}
