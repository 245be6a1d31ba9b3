package abci

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	comet "github.com/cometbft/cometbft/api/cometbft/abci/v1"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/interop/abci/internal/blockstore"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

const (
	upgradeHeight = 3

	// The tests know a failure by its call. CometBFT's server may close the connection before it has sent the text.
	upgradeNeeded = "FinalizeBlock: "
	unmigrated    = "ExtendVote: "
)

// release is the "old" or the "new" release of a journal. The old one refuses the upgrade's block, and the
// new one fails on every other call of consensus before that. Each extends its votes with its name, and
// rejects the extension "bad".
type release struct {
	*journal
	name       string
	onRefusal  func()
	extensions *sync.Map // that PrepareProposal has got for the upgrade's block
}

func releaseOf(state *journal, name string) *release {
	return &release{journal: state, name: name, onRefusal: func() {}, extensions: new(sync.Map)}
}

func (r *release) needMigration() error {
	if r.name == "new" && r.height() < upgradeHeight {
		return errors.New("before the migration")
	}
	return nil
}

func (r *release) ExtendVote(context.Context, *comet.ExtendVoteRequest) (*comet.ExtendVoteResponse, error) {
	return &comet.ExtendVoteResponse{VoteExtension: []byte(r.name)}, r.needMigration()
}

func (r *release) VerifyVoteExtension(_ context.Context, q *comet.VerifyVoteExtensionRequest) (*comet.VerifyVoteExtensionResponse, error) {
	status := comet.VERIFY_VOTE_EXTENSION_STATUS_ACCEPT
	if string(q.VoteExtension) == "bad" {
		status = comet.VERIFY_VOTE_EXTENSION_STATUS_REJECT
	}
	return &comet.VerifyVoteExtensionResponse{Status: status}, r.needMigration()
}

func (r *release) PrepareProposal(ctx context.Context, q *comet.PrepareProposalRequest) (*comet.PrepareProposalResponse, error) {
	for _, v := range q.LocalLastCommit.Votes {
		if q.Height == upgradeHeight+1 && len(v.VoteExtension) > 0 {
			r.extensions.Store(string(v.VoteExtension), true)
		}
	}
	response, err := r.journal.PrepareProposal(ctx, q)
	return response, errors.Join(err, r.needMigration())
}

func (r *release) ProcessProposal(ctx context.Context, q *comet.ProcessProposalRequest) (*comet.ProcessProposalResponse, error) {
	response, err := r.journal.ProcessProposal(ctx, q)
	return response, errors.Join(err, r.needMigration())
}

func (r *release) FinalizeBlock(ctx context.Context, q *comet.FinalizeBlockRequest) (*comet.FinalizeBlockResponse, error) {
	if r.name == "old" && q.Height == upgradeHeight {
		r.onRefusal()
		return nil, errors.New("UPGRADE NEEDED")
	}
	return r.journal.FinalizeBlock(ctx, q)
}

func (c *cluster) enableExtensions() {
	c.editGenesis(`"block":`, `"abci":{"vote_extensions_enable_height":"1"},"block":`)
}

func TestNewReleaseBeginsWithFinalizeBlock(t *testing.T) {
	for _, extended := range []bool{true, false} {
		t.Run(fmt.Sprint("extensions=", extended), func(t *testing.T) {
			onEveryProtocol(t, func(t *testing.T, p host.Protocol) { upgradeAll(t, p, extended) })
		})
	}
}

// upgradeAll takes two validators and a full node through the upgrade.
func upgradeAll(t *testing.T, p host.Protocol, extended bool) {
	c := newCluster(t, p, 2)
	if extended {
		c.enableExtensions()
	}
	var states [3]journal
	old, upgraded := map[int]*testNode{}, map[int]*testNode{}
	for i := range states {
		old[i] = c.start(i, releaseOf(&states[i], "old"))
	}
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	extensions := new(sync.Map)
	for len(old) > 0 { // in the order in which they stop, since one may learn of the decision only from an upgraded node
		i, err := stm.Atomically(ctx, func(tx *stm.Tx) (int, error) {
			for i := range states {
				if n := upgraded[i]; n != nil && n.ended.Get(tx) != nil {
					return 0, n.ended.Get(tx)
				}
				if n := old[i]; n != nil && n.ended.Get(tx) != nil {
					return i, nil
				}
			}
			return 0, stm.ErrRetry
		})
		require.NoError(t, err)
		require.ErrorContains(t, old[i].failure(), upgradeNeeded)
		old[i].stop()
		next := releaseOf(&states[i], "new")
		next.extensions = extensions
		upgraded[i] = c.startOn(i, serveApp(t, next), old[i].config.Store)
		delete(old, i)
	}
	for _, n := range upgraded {
		n.reach(upgradeHeight + 2)
	}
	_, passedOn := extensions.Load("old")
	require.Equal(t, extended, passedOn, "the first proposal after the upgrade has the old release's extensions")
}

// upgradeSite is the first of four validators, at the block before the upgrade. The test takes the host's place.
type upgradeSite struct {
	*cluster
	t       *testing.T
	state   journal
	payload []byte // of the upgrade's block
}

func newUpgradeSite(t *testing.T, st store.Store) *upgradeSite {
	u := &upgradeSite{cluster: newCluster(t, tendermint.Protocol(), 4), t: t}
	u.enableExtensions()
	u.base.CommitWait = time.Nanosecond
	a := u.attached(0, releaseOf(&u.state, "old"), st).caughtUp(t)
	for range upgradeHeight - 1 {
		require.NoError(t, a.applyNext(t.Context()))
	}
	u.payload = a.signedBlock(t.Context(), nil)
	return u
}

// attempt starts a node, gives it the votes of the others, of which the last is bad, and decides the upgrade's block.
func (u *upgradeSite) attempt(self int, app *release, st store.Store) (*adapter, error) {
	ctx := u.t.Context()
	a := u.attached(self, app, st).caughtUp(u.t)
	s := a.view.Load(ctx)
	b, err := a.rules.NextBlock(s, u.payload)
	require.NoError(u.t, err)
	for i, extension := range []string{"old", "old", "old", "bad"} {
		if i != self {
			v := testVote(a.rules, i, s.IDOf(b))
			v.Extension = []byte(extension)
			require.NoError(u.t, a.voting.addVotes(ctx, v))
		}
	}
	return a, a.decide(ctx, u.payload)
}

func (u *upgradeSite) expectFailure(name string, st store.Store, cause string) {
	u.t.Helper()
	require.ErrorContains(u.t, errorOf(u.attempt(0, releaseOf(&u.state, name), st)), cause)
}

// expectUpgrade checks that the new release executes the block with the old one's vote and verdicts.
func (u *upgradeSite) expectUpgrade(st store.Store) {
	u.t.Helper()
	ctx, self := u.t.Context(), testKey(0).Public()
	a, err := u.attempt(0, releaseOf(&u.state, "new"), st)
	require.NoError(u.t, err)
	want := verdicts{self: true, testKey(1).Public(): true, testKey(2).Public(): true, testKey(3).Public(): false}
	require.Equal(u.t, want, a.voting.verdicts.Load(ctx))
	sent := a.voting.votes.Load(ctx)[self]
	require.NoError(u.t, a.rules.VerifyVote(sent))
	require.Equal(u.t, "old", string(sent.Extension))
	stored, err := blockstore.Load[blocks.Vote](st, []byte(blockstore.VoteKey))
	require.NoError(u.t, err)
	require.Equal(u.t, sent.Block, stored.Block, "the vote for the next start")
	require.ErrorIs(u.t, errorOf(st.Get([]byte(blockstore.RefusedKey))), store.ErrNotFound)
}

func TestPowerCutAfterARefusalKeepsTheBallot(t *testing.T) {
	disk := newVolatileStore()
	u := newUpgradeSite(t, disk)
	u.expectFailure("old", disk, upgradeNeeded)
	u.expectUpgrade(disk.afterPowerCut())
}

func TestSecondRefusalKeepsTheBallot(t *testing.T) {
	st := store.NewMemory()
	u := newUpgradeSite(t, st)
	u.expectFailure("old", st, upgradeNeeded)
	a := u.attached(0, releaseOf(&u.state, "old"), st).caughtUp(t) // it holds no votes of the others now
	require.ErrorContains(t, a.decide(t.Context(), u.payload), upgradeNeeded)
	require.Contains(t, a.voting.votes.Load(t.Context()), testKey(0).Public(), "the vote does not wait for the migration")
	u.expectUpgrade(st)
}

func TestPowerCutBeforeARefusalIsStoredNeedsTheOldReleaseOnce(t *testing.T) {
	disk := newVolatileStore()
	u := newUpgradeSite(t, disk)
	cut := make(chan store.Store, 1)
	old := releaseOf(&u.state, "old")
	old.onRefusal = func() { cut <- disk.afterPowerCut() }
	require.ErrorContains(t, errorOf(u.attempt(0, old, disk)), upgradeNeeded)
	left := <-cut
	u.expectFailure("new", left, unmigrated)
	u.expectFailure("old", left, upgradeNeeded)
	u.expectUpgrade(left)
}

// Large results take several batches, and the ballot must outlast all but the last.
func TestCrashDuringTheMigrationKeepsTheBallot(t *testing.T) {
	st := store.NewMemory()
	u := newUpgradeSite(t, st)
	u.expectFailure("old", st, upgradeNeeded)
	u.state.onFinalize = func(_ *comet.FinalizeBlockRequest, r *comet.FinalizeBlockResponse) {
		r.Events = []comet.Event{{Type: strings.Repeat("x", 9<<20)}}
	}
	for batches := range 3 {
		u.expectFailure("new", &batchMeter{Store: st, left: batches}, errNoBatchLeft.Error())
	}
	u.expectUpgrade(st)
}

func TestUnstoredRefusalNamesBothCauses(t *testing.T) {
	st := store.NewMemory()
	u := newUpgradeSite(t, st)
	_, err := u.attempt(0, releaseOf(&u.state, "old"), &batchMeter{Store: st})
	require.ErrorContains(t, err, upgradeNeeded)
	require.ErrorIs(t, err, errNoBatchLeft)
}

func TestBallotServesOnlyItsKeyAndBlock(t *testing.T) {
	st := store.NewMemory()
	u := newUpgradeSite(t, st)
	u.expectFailure("old", st, upgradeNeeded)
	require.ErrorContains(t, errorOf(u.attempt(1, releaseOf(&u.state, "new"), st)), unmigrated)
	a := u.attached(0, releaseOf(&u.state, "new"), st).caughtUp(t)
	require.ErrorContains(t, a.applyNext(t.Context(), "another block"), unmigrated)
}

func TestValidatorThatWasCatchingUpCastsNoVoteAfterTheUpgrade(t *testing.T) {
	ctx, st := t.Context(), store.NewMemory()
	u := newUpgradeSite(t, st)
	a := u.attached(0, releaseOf(&u.state, "old"), st).caughtUp(t)
	later := blocks.BlockID{Height: upgradeHeight + 1, Time: time.Now().Add(time.Hour).UnixNano()}
	require.NoError(t, a.voting.addVotes(ctx, testVote(a.rules, 1, later), testVote(a.rules, 2, later)))
	require.ErrorContains(t, a.decide(ctx, u.payload), upgradeNeeded)
	a, err := u.attempt(0, releaseOf(&u.state, "new"), st)
	require.NoError(t, err)
	require.NotContains(t, a.voting.votes.Load(ctx), testKey(0).Public())
}

func TestNewEraForgetsARefusedBlock(t *testing.T) {
	c := newCluster(t, tendermint.Protocol(), 1)
	var state journal
	n := c.start(0, releaseOf(&state, "old"))
	require.ErrorContains(t, n.failure(), upgradeNeeded)
	n.stop()
	refused, err := n.blocks.Get(blockstore.KeyOf(blockstore.PayloadKeys, tipIn(t, n.blocks).Decision+1))
	require.NoError(t, err)

	c.base.Era = 1
	n = c.startOn(0, serveApp(t, &state), n.config.Store)
	n.reach(upgradeHeight)
	b, _, _, err := n.blocks.BlockAt(upgradeHeight)
	require.NoError(t, err)
	require.NotEqual(t, refused, blocks.Encode(b))
}

func TestRejectedEraKeepsARefusedBlock(t *testing.T) {
	st := store.NewMemory()
	u := newUpgradeSite(t, st)
	u.expectFailure("old", st, upgradeNeeded)

	u.base.Era = 20270104 // a date with too many digits
	n := u.attached(0, releaseOf(&u.state, "new"), st)
	require.ErrorIs(t, errorOf(n.guard.open(t.Context())), host.ErrEra)
	kept, err := st.Get(blockstore.KeyOf(blockstore.PayloadKeys, tipIn(t, st).Decision+1))
	require.NoError(t, err)
	require.Equal(t, u.payload, kept)
}

func TestFormatOfARefusal(t *testing.T) {
	key, other := sign.PublicKey{0x11}, sign.PublicKey{0x22}
	record := ballot{
		Own: blocks.Vote{
			Key: key, Block: blocks.BlockID{Height: 3, Time: 4, Hash: chain.Hash{0x55}, Extended: true, Payload: chain.Hash{0x66}},
			Signature: []byte{7}, Extension: []byte{8}, ExtensionSignature: []byte{9}, Result: blocks.VoteResult{Signature: []byte{10}},
		},
		Verdicts: verdicts{key: true, other: false},
		Judged:   extensionHashes{key: {0x77}},
	}
	array := func(first string) string { return "5820" + first + strings.Repeat("00", 31) }
	pinned := "83" + "86" + array("11") +
		"85" + "03" + "04" + array("55") + "f5" + array("66") + // the block
		"4107" + "4108" + "4109" +
		"84" + "00" + array("00") + "40" + "410a" + // the result
		"a2" + array("11") + "f5" + array("22") + "f4" +
		"a1" + array("11") + array("77")
	require.Equal(t, "abci/refused", blockstore.RefusedKey)
	require.Equal(t, pinned, hex.EncodeToString(blocks.Encode(record)))

	raw, err := hex.DecodeString(pinned)
	require.NoError(t, err)
	var decoded ballot
	require.NoError(t, chain.Unmarshal(raw, &decoded))
	require.Equal(t, record.Verdicts, decoded.Verdicts)
	require.Equal(t, raw, blocks.Encode(decoded))
}

func TestLargestAndEmptyBallotsDecode(t *testing.T) {
	largest := ballot{Own: blocks.Vote{Extension: make([]byte, blocks.ExtensionBytesMax)}, Verdicts: verdicts{}, Judged: extensionHashes{}}
	for i := range consensus.MembersMax {
		key := sign.PublicKey{byte(i), byte(i >> 8)}
		largest.Verdicts[key], largest.Judged[key] = true, chain.Hash{}
	}
	for _, record := range []ballot{largest, {}} {
		var decoded ballot
		require.NoError(t, chain.Unmarshal(blocks.Encode(record), &decoded))
		require.Len(t, decoded.Verdicts, len(record.Verdicts))
		require.Len(t, decoded.Judged, len(record.Judged))
	}
}

// The votes of the others are not stored, so a faulty validator can send another extension after the upgrade.
func TestStoredAcceptanceCoversOnlyTheJudgedExtension(t *testing.T) {
	for later, passedOn := range map[string]bool{"old": true, "bad": false} {
		t.Run(later, func(t *testing.T) {
			ctx, st := t.Context(), store.NewMemory()
			u := newUpgradeSite(t, st)
			send := func(a *adapter, id blocks.BlockID, result blocks.VoteResult, extensions ...string) {
				for i, extension := range extensions {
					v := testVote(a.rules, i+1, id)
					v.Extension, v.Result = []byte(extension), result
					require.NoError(t, a.voting.addVotes(ctx, v))
				}
			}
			for _, last := range []string{"old", later} { // a supervisor starts the old release a second time
				a := u.attached(0, releaseOf(&u.state, "old"), st).caughtUp(t)
				b, err := a.rules.NextBlock(a.view.Load(ctx), u.payload)
				require.NoError(t, err)
				send(a, a.view.Load(ctx).IDOf(b), blocks.VoteResult{}, "old", "old", last)
				require.ErrorContains(t, a.decide(ctx, u.payload), upgradeNeeded)
			}

			a := u.attached(0, releaseOf(&u.state, "new"), st).caughtUp(t)
			require.NoError(t, a.decide(ctx, u.payload))
			s := a.view.Load(ctx)
			send(a, s.LastID(), blocks.VoteResult{Signed: 1, State: s.BlockDigest()}, "old", "old", later)
			votes, err := stm.Query(ctx, func(tx *stm.Tx) []blocks.Vote {
				votes, _ := a.lastVotes(tx, s)
				return votes
			})
			require.NoError(t, err)
			signers := map[sign.PublicKey]bool{}
			for _, v := range votes {
				signers[v.Key] = true
			}
			require.True(t, signers[testKey(1).Public()])
			require.Equal(t, passedOn, signers[testKey(3).Public()], "whether PrepareProposal gets the last extension")
		})
	}
}
