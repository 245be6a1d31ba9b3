package abci

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	pb "github.com/cometbft/cometbft/api/cometbft/abci/v1"
	typespb "github.com/cometbft/cometbft/api/cometbft/types/v1"
	"github.com/cometbft/cometbft/crypto/ed25519"
	"github.com/cometbft/cometbft/types"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/interop/abci/internal/socket"
	"github.com/synodkit/synod/node/health"
)

const paramsKind health.Kind = "consensus_params"

func (s state) otherKeyTypes() []string {
	return slices.DeleteFunc(s.params().Validator.PubKeyTypes, func(kind string) bool { return kind == ed25519.KeyType })
}

// votingUpdates leaves out the validators with other keys that CometBFT would accept. Once a chain's
// parameters allow such keys, anybody with stake could otherwise stop it. This needs no rule version,
// because earlier releases stop at such a block.
func (s state) votingUpdates(r *pb.FinalizeBlockResponse) []pb.ValidatorUpdate {
	return slices.DeleteFunc(slices.Clone(r.ValidatorUpdates), func(u pb.ValidatorUpdate) bool {
		if u.PubKeyType == ed25519.KeyType {
			return false
		}
		return u.Power == 0 || u.Power > 0 && slices.Contains(s.otherKeyTypes(), u.PubKeyType)
	})
}

func checkParams(p types.ConsensusParams) error { return withKnownKeys(p).ValidateBasic() }

// withKnownKeys returns parameters for validation, without the types of keys that only other releases or
// builds of CometBFT know.
func withKnownKeys(p types.ConsensusParams) types.ConsensusParams {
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
func (s state) withAppVersion(b block) state {
	if b.Extra != nil && b.Extra.AppVersion != 0 {
		s.Params, _ = s.updatedParams(&typespb.ConsensusParams{Version: &typespb.VersionParams{App: b.Extra.AppVersion}}) // any is valid
	}
	return s
}

// nextAppVersion returns the AppVersion of the next block.
func (x *executor) nextAppVersion(s state) uint64 {
	if s.Height > x.genesis.state.Height {
		return 0
	}
	return x.appVersion
}

func (a *adapter) checkAppVersion(s state, b block) error {
	if b.Extra == nil || b.Extra.AppVersion == a.executor.nextAppVersion(s) {
		return nil
	}
	err := fmt.Errorf("abci: the proposal for block %d sets app version %d, want %d", b.Height, b.Extra.AppVersion, a.executor.nextAppVersion(s))
	a.config.Report(err)
	return err
}

// unknownParams returns the consensus parameters that a genesis in CometBFT's format sets, and the node does not know.
func unknownParams(genesis []byte) (names []string) {
	type sections map[string]map[string]json.RawMessage
	var doc struct {
		Params sections `json:"consensus_params"`
	}
	var known sections
	shown, _ := json.Marshal(paramsJSON{}) // it has only numbers and strings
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

// paramWarnings says where the chain asks for more than the node does.
func (s state) paramWarnings() (all []string) {
	warn := func(format string, values ...any) { all = append(all, fmt.Sprintf(format, values...)) }
	p := s.params()
	if other := s.otherKeyTypes(); len(other) > 0 {
		warn("validator.pub_key_types allows %q, but only ed25519 keys can vote", other)
	}
	version := s.Version
	if len(s.Last) == 0 { // the first block sets it
		version = newestVersion
	}
	if room := s.txRoom(version); room < s.expectedBytes() {
		warn("block.max_bytes is %d, but blocks of version %d hold %d bytes of transactions", p.Block.MaxBytes, version, room)
	}
	if version < 2 && p.Evidence != types.DefaultEvidenceParams() {
		warn("the evidence parameters have no effect on blocks of version %d", version)
	}
	if p.Synchrony != (types.SynchronyParams{}) && p.Synchrony != types.DefaultSynchronyParams() {
		warn("synchrony.precision and synchrony.message_delay have no effect")
	}
	if p.Feature.PbtsEnableHeight > 0 {
		warn("feature.pbts_enable_height has no effect, since block time is always the proposer's")
	}
	if len(s.Next) > consensus.MembersMax/2 || s.Next.total() > types.MaxTotalVotingPower/2 {
		warn("the validators are over halfway to the limits of %d keys and a power of %d, where the chain stops", consensus.MembersMax, types.MaxTotalVotingPower)
	}
	return all
}

// watchParams keeps a warning while the node does not honour a consensus parameter. It also reports an
// unsafe timeout.
func (m *monitor) watchParams(ctx context.Context) error {
	if unknown := m.genesis.unknownParams; len(unknown) > 0 {
		m.config.Report(fmt.Errorf("abci: ignoring consensus parameters of the genesis: %s", strings.Join(unknown, ", ")))
	}
	if err := m.config.checkTimeout(); err != nil {
		m.config.Report(err)
	}
	m.publish(ctx, authorityKind, m.checkAuthority())
	for {
		s := m.view.Load(ctx)
		var c health.Condition
		if warnings := s.paramWarnings(); len(warnings) > 0 {
			c = health.Condition{Kind: paramsKind, Warning: true, Cause: strings.Join(warnings, "; "), Remedy: "change the parameters, or switch an older chain with --rules"}
		}
		m.publish(ctx, paramsKind, c)
		if _, err := m.view.heightAbove(ctx, s.Height); err != nil {
			return err
		}
	}
}
