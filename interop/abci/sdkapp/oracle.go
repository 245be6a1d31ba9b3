package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"

	storetypes "cosmossdk.io/store/types"
	abci "github.com/cometbft/cometbft/abci/types"
	cmttypes "github.com/cometbft/cometbft/types"
	"github.com/cosmos/cosmos-sdk/baseapp"
	"github.com/cosmos/cosmos-sdk/runtime"
	sdk "github.com/cosmos/cosmos-sdk/types"
)

const (
	oracleStore = "oracle"
	votesKey    = "votes"   // the extended votes for the last block
	releaseKey  = "release" // the name of the last upgrade
)

// oracle uses vote extensions as a price oracle does. The extended votes for each block are the first
// transaction of the next, and all nodes check and store them.
type oracle struct {
	app        *runtime.App
	validators baseapp.ValidatorStore
	store      *storetypes.KVStoreKey
	defaults   *baseapp.DefaultProposalHandler
	release    string // SDKAPP_UPGRADE
	rejected   bool   // SDKAPP_REJECTED stands for a wrong release: the others reject its proposals, and it accepts theirs
}

func addOracle(app *runtime.App, validators baseapp.ValidatorStore) {
	o := oracle{
		app: app, validators: validators, store: storetypes.NewKVStoreKey(oracleStore),
		defaults: baseapp.NewDefaultProposalHandler(app.Mempool(), app),
		release:  os.Getenv("SDKAPP_UPGRADE"), rejected: os.Getenv("SDKAPP_REJECTED") != "",
	}
	must(app.RegisterStores(o.store))
	app.SetExtendVoteHandler(o.extendVote)
	app.SetVerifyVoteExtensionHandler(o.verifyExtension)
	app.SetPrepareProposal(o.prepareProposal)
	app.SetProcessProposal(o.processProposal)
	app.SetPreBlocker(o.preBlock)
}

// migrateOracle is the oracle's part of an upgrade.
func migrateOracle(ctx sdk.Context, app *runtime.App, release string) {
	ctx.KVStore(app.UnsafeFindStoreKey(oracleStore)).Set([]byte(releaseKey), []byte(release))
}

// needMigration ends the program if a handler of a new release runs on the old state. A real one would
// misread that state, or panic.
func (o oracle) needMigration(ctx sdk.Context, call string) {
	if o.release != "" && string(ctx.KVStore(o.store).Get([]byte(releaseKey))) != o.release {
		must(fmt.Errorf("%s for block %d comes before the migration to %s", call, ctx.BlockHeight(), o.release))
	}
}

func priceAt(height int64) []byte { return fmt.Append(nil, "price ", height) }

func (o oracle) extendVote(ctx sdk.Context, r *abci.RequestExtendVote) (*abci.ResponseExtendVote, error) {
	o.needMigration(ctx, "ExtendVote")
	return &abci.ResponseExtendVote{VoteExtension: priceAt(r.Height)}, nil
}

func (o oracle) verifyExtension(ctx sdk.Context, r *abci.RequestVerifyVoteExtension) (*abci.ResponseVerifyVoteExtension, error) {
	o.needMigration(ctx, "VerifyVoteExtension")
	if want := priceAt(r.Height); !bytes.Equal(r.VoteExtension, want) {
		return nil, fmt.Errorf("the extension is %.32q, want %q", r.VoteExtension, want)
	}
	return &abci.ResponseVerifyVoteExtension{Status: abci.ResponseVerifyVoteExtension_ACCEPT}, nil
}

func (o oracle) prepareProposal(ctx sdk.Context, r *abci.RequestPrepareProposal) (*abci.ResponsePrepareProposal, error) {
	o.needMigration(ctx, "PrepareProposal")
	var txs [][]byte
	rest := *r
	if carriesVotes(ctx) {
		must(baseapp.ValidateVoteExtensions(ctx, o.validators, r.Height, ctx.ChainID(), r.LocalLastCommit))
		votes, err := r.LocalLastCommit.Marshal()
		must(err)
		txs = append(txs, votes)
		rest.MaxTxBytes -= cmttypes.ComputeProtoSizeForTxs([]cmttypes.Tx{votes})
	}
	chosen, err := o.defaults.PrepareProposalHandler()(ctx, &rest)
	must(err)
	txs = append(txs, chosen.Txs...)
	if o.rejected {
		txs = append(txs, []byte("of another release"))
	}
	return &abci.ResponsePrepareProposal{Txs: txs}, nil
}

func (o oracle) processProposal(ctx sdk.Context, r *abci.RequestProcessProposal) (*abci.ResponseProcessProposal, error) {
	o.needMigration(ctx, "ProcessProposal")
	rest := *r
	if carriesVotes(ctx) {
		var votes abci.ExtendedCommitInfo
		if len(r.Txs) == 0 || votes.Unmarshal(r.Txs[0]) != nil {
			return nil, errors.New("the block does not begin with the votes")
		}
		if err := baseapp.ValidateVoteExtensions(ctx, o.validators, r.Height, ctx.ChainID(), votes); err != nil {
			return nil, err
		}
		rest.Txs = r.Txs[1:]
	}
	if o.rejected { // so that it accepts its own
		rest.Txs = nil
	}
	return o.defaults.ProcessProposalHandler()(ctx, &rest)
}

func (o oracle) preBlock(ctx sdk.Context, r *abci.RequestFinalizeBlock) (*sdk.ResponsePreBlock, error) {
	if carriesVotes(ctx) {
		ctx.KVStore(o.store).Set([]byte(votesKey), r.Txs[0])
	}
	return o.app.PreBlocker(ctx, r)
}
