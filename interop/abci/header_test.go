package abci

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	cometdb "github.com/cometbft/cometbft-db"
	"github.com/cometbft/cometbft/light"
	"github.com/cometbft/cometbft/light/provider"
	lighthttp "github.com/cometbft/cometbft/light/provider/http"
	lightdb "github.com/cometbft/cometbft/light/store/db"
	"github.com/cometbft/cometbft/types"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/internal/process"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/interop/abci/internal/blockstore"
	"github.com/synodkit/synod/store"
)

func (n *testNode) provider() provider.Provider { return lighthttp.NewWithClient("test", n.rpc) }

func (n *testNode) lightBlock(height int64) *types.LightBlock {
	n.t.Helper()
	n.reach(height)
	b, err := n.provider().LightBlock(n.t.Context(), height)
	require.NoError(n.t, err)
	require.NoError(n.t, b.ValidatorSet.VerifyCommit("test", b.Commit.BlockID, b.Height, b.Commit))
	return b
}

// follow has CometBFT's light client go from one block to another. It skips unless an option says otherwise.
func (n *testNode) follow(from, to int64, options ...light.Option) {
	n.t.Helper()
	n.reach(to)
	trust := light.TrustOptions{Period: time.Hour, Height: from, Hash: n.lightBlock(from).Hash()}
	client, err := light.NewClient(n.t.Context(), "test", trust, n.provider(), []provider.Provider{n.provider()}, lightdb.New(cometdb.NewMemDB(), ""), options...)
	require.NoError(n.t, err)
	verified, err := client.VerifyLightBlockAtHeight(n.t.Context(), to, time.Now())
	require.NoError(n.t, err)
	b, err := n.rpc.Block(n.t.Context(), &to)
	require.NoError(n.t, err)
	require.NoError(n.t, b.Block.ValidateBasic())
	require.Equal(n.t, verified.Commit.BlockID, b.BlockID)
	require.Equal(n.t, verified.Hash(), b.Block.Hash())
}

// Vote extensions begin on the way, a full node becomes a validator, and a last node joins by state sync.
func TestLightClientFollows(t *testing.T) {
	onEveryProtocol(t, func(t *testing.T, p host.Protocol) {
		c := newCluster(t, p, 2)
		c.editGenesis(`"block":`, `"abci":{"vote_extensions_enable_height":"3"},"block":`)
		c.start(0, &journal{})
		c.start(1, &journal{})
		n := c.start(2, &journal{})
		last := n.include("power 2 15") + 3
		n.follow(1, last, light.SequentialVerification())
		n.follow(1, last)

		c.base.StateSync = true
		joiner := c.start(3, &journal{})
		joiner.reach(last)
		first := joiner.height() + 1
		joiner.follow(first, first+1)
	})
}

func TestLastBlockHasACommit(t *testing.T) {
	onBothShapes(t, func(t *testing.T, p host.Protocol) {
		c := newCluster(t, p, 2)
		c.base.EmptyInterval = time.Hour
		c.start(0, &journal{})
		n := c.start(2, &journal{})
		c.wrap = func(n host.Network) host.Network { return distant{n} }
		c.start(1, &journal{})
		for range 2 {
			n.reach(1)
			require.EqualValues(t, 1, n.lightBlock(0).Height)
			n.stop()
			n = c.startOn(2, n.config.App, n.config.Store)
		}
	})
}

func TestChainSwitchesToSignedHeaders(t *testing.T) {
	unversioned := tendermint.Protocol()
	unversioned.Traits.Version = 0
	unversioned.Traits.StrictFrom = 0
	unversioned.Traits.ReadyFor = 0
	for _, x := range []struct {
		protocol      host.Protocol
		stay, proceed host.VersionConfig
	}{
		{protocol: tendermint.Protocol(), stay: host.VersionConfig{Ceiling: new(uint32(1))}},
		{protocol: unversioned, proceed: host.VersionConfig{Ready: 2}},
	} {
		c := newCluster(t, x.protocol, 1)
		c.editGenesis(`"block":`, `"abci":{"vote_extensions_enable_height":"2"},"block":`)
		c.base.Versions.Ceiling = new(uint32(1))
		n := c.start(0, &journal{})
		n.reach(2)
		restart := func(versions host.VersionConfig, requires ...string) {
			n.stop()
			c.base.Versions = versions
			c.base.Requires = requires
			n = c.startOn(0, serveApp(t, &journal{}), n.config.Store)
		}
		restart(x.stay, "commit")
		require.ErrorContains(t, n.failure(), "commit, until the chain switches to rule version 2")
		restart(x.stay)
		old := n.include("before")
		require.ErrorIs(t, errorOf(n.provider().LightBlock(t.Context(), old)), provider.ErrLightBlockNotFound)
		restart(x.proceed, "commit")
		first := n.include("after")
		restart(host.VersionConfig{}) // it replays across the switch, and stays there
		n.follow(first, first+3)
		n.stop()
		a := n.newAdapter(t.Context())
		require.ErrorContains(t, a.Validate(t.Context(), 0, a.signedBlock(t.Context(), func(b *blocks.Block) { b.Extra = nil })), "has version 1, and the chain 2")
	}
}

func TestVersion1KeepsItsBytes(t *testing.T) {
	zero := fmt.Sprintf("5820%064x", 0)
	require.Equal(t, "840102"+zero+"f4", fmt.Sprintf("%x", blocks.Encode(blocks.BlockID{Height: 1, Time: 2})))
	require.Equal(t, "870000"+zero+zero+"80408340"+zero+"80", fmt.Sprintf("%x", blocks.Encode(blocks.Block{Commit: new(blocks.LastCommit)})))
	require.Equal(t, "90000000"+zero+"4040408080800000"+zero+"808001", fmt.Sprintf("%x", blocks.Encode(blocks.State{Version: 1})))
}

func TestPrecommitsCannotBeAltered(t *testing.T) {
	n := newCluster(t, tendermint.Protocol(), 1).start(0, &journal{})
	n.reach(4)
	n.stop()
	next, at, _, err := n.blocks.BlockAt(3)
	require.NoError(t, err)
	id := at.IDOf(next)

	extended := id
	extended.Extended = true
	stripped := n.voting.newVote(extended)
	stripped.Block.Extended = false
	require.ErrorIs(t, n.rules.VerifyVote(stripped), sign.ErrSignature)
	stripped.Result = blocks.VoteResult{}
	require.ErrorIs(t, n.rules.VerifyVote(stripped), sign.ErrSignature)

	s, err := n.syncerFromGenesis()
	require.NoError(t, err)
	prove := func(signature []byte) error {
		return s.verifyState(at, blocks.Encode(stateProof{Payload: blocks.Encode(next), Signatures: [][]byte{signature}}))
	}
	signature := n.voting.newVote(id).Signature
	require.NoError(t, prove(signature))
	require.ErrorIs(t, prove(signature[1:]), sign.ErrSignature)
	forNil, err := n.voting.safeVote(t.Context(), id)
	require.NoError(t, err)
	require.ErrorContains(t, prove(forNil.Signature), "signed by power 0")
	at.PreviousEpoch[0]++ // no header shows this
	next.Commit.State = at.BlockDigest()
	require.ErrorIs(t, prove(signature), sign.ErrSignature)
}

func TestSignerRemembersAcrossACrash(t *testing.T) {
	dir := t.TempDir()
	for _, file := range []string{"", filepath.Join(dir, "missing", "generation"), filepath.Join(dir, "generation")} {
		st := store.NewMemory()
		chainID := "test"
		open := func() (*blockstore.HeaderSigner, error) {
			return blockstore.OpenSigner(st, testKey(0).Public(), chainID, file, func(error) {})
		}
		claim := func(height int64, hash byte) bool {
			signer, err := open()
			require.NoError(t, err)
			allowed, err := signer.Claim(t.Context(), blocks.BlockID{Height: height, Hash: chain.Hash{hash}})
			require.NoError(t, err)
			return allowed
		}
		require.Equal(t, []bool{true, true, false, false, true}, []bool{claim(5, 1), claim(5, 1), claim(5, 2), claim(4, 1), claim(6, 2)})
		chainID = "other"
		require.True(t, claim(1, 1))
		if filepath.Dir(file) == dir {
			require.NoError(t, os.WriteFile(process.SignedFile(file), []byte("{}"), 0o600))
			require.ErrorContains(t, errorOf(open()), "chain_id is missing")
		}
	}
}

func TestRollbackKeepsTheSignedHeader(t *testing.T) {
	c := newCluster(t, tendermint.Protocol(), 2)
	good, bad := c.start(0, &journal{}), c.start(1, badRelease())
	before := bad.lightBlock(3)
	bad.stop()
	c.startOn(1, serveApp(t, &journal{}), bad.config.Store)
	good.follow(2, 5, light.SequentialVerification())
	require.Equal(t, before.Commit.Hash(), good.lightBlock(3).Commit.Hash())
}

// restoreAfterLoss runs a single validator, and takes it back to a copy. It returns a block that was lost.
func restoreAfterLoss(t *testing.T, c *cluster) (restored *testNode, lost *types.LightBlock) {
	n := c.start(0, &journal{})
	n.reach(2)
	n.stop()
	backup, height := copyOf(t, n.config.Store), n.height()+4
	n = c.startOn(0, n.config.App, n.config.Store)
	lost = n.lightBlock(height)
	n.stop()
	c.base.Era = 1
	return c.startOn(0, serveApp(t, &journal{}), backup), lost
}

func TestRestoredValidatorSignsNoLostHeight(t *testing.T) {
	onEveryProtocol(t, func(t *testing.T, p host.Protocol) {
		c := newCluster(t, p, 1)
		c.editGenesis(`"block":`, `"abci":{"vote_extensions_enable_height":"5"},"block":`)
		c.base.GenerationFile = filepath.Join(t.TempDir(), "generation")
		n, lost := restoreAfterLoss(t, c)
		raw, err := os.ReadFile(process.SignedFile(c.base.GenerationFile))
		require.NoError(t, err)
		var signed struct{ Height int64 }
		require.NoError(t, json.Unmarshal(raw, &signed))
		n.follow(1, signed.Height+1)

		next, err := n.rpc.Block(t.Context(), new(lost.Height+1))
		require.NoError(t, err)
		require.False(t, bytes.Equal(lost.Hash(), next.Block.LastBlockID.Hash))
		require.Equal(t, types.BlockIDFlagNil, next.Block.LastCommit.Signatures[0].BlockIDFlag)
		require.ErrorIs(t, errorOf(n.provider().LightBlock(t.Context(), lost.Height)), provider.ErrLightBlockNotFound)
	})
}

func TestFaultyProposerCannotWithholdAHeader(t *testing.T) {
	a := idleAdapter(t, &journal{})
	s := blocks.State{Last: blocks.Validators{{Power: 1}, {Power: 1}, {Power: 1}, {Power: 1}}, Extra: blocks.StateExtra{Payload: chain.Hash{1}}}
	check := func(signatures ...[]byte) error {
		return a.checkNilVotes(t.Context(), s, blocks.Block{Commit: &blocks.LastCommit{Signatures: signatures}})
	}
	signed := make([]byte, sign.SignatureBytes)
	forNil := append(bytes.Clone(signed), blocks.NilMark)
	require.NoError(t, check(signed, signed, signed, forNil))
	require.NoError(t, check(signed, forNil, forNil, nil))
	require.ErrorAs(t, check(signed, signed, forNil, nil), new(*host.Later))
}
