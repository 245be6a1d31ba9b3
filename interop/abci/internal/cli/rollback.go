package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	cryptopb "github.com/cometbft/cometbft/api/cometbft/crypto/v1"
	statepb "github.com/cometbft/cometbft/api/cometbft/state/v1"
	storepb "github.com/cometbft/cometbft/api/cometbft/store/v1"
	typespb "github.com/cometbft/cometbft/api/cometbft/types/v1"
	"github.com/cometbft/cometbft/crypto/ed25519"
	"github.com/spf13/cobra"
	"github.com/syndtr/goleveldb/leveldb"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/damage"
	"github.com/synodkit/synod/interop/abci"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/interop/abci/internal/blockstore"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/store/pebble"
)

func rollbackCommand() *cobra.Command {
	var home, binary string
	c := &cobra.Command{
		Use: "rollback", Short: "Take a Cosmos SDK application back to the last confirmed block",
		Long: "Take a Cosmos SDK application back to the last confirmed block. Stop the node and the application first.\n" +
			"At its next start the node executes the last block again.",
		RunE: func(c *cobra.Command, _ []string) error {
			return registry.Run(c.Context(), func(ctx context.Context, s *registry.Scope) error {
				return rollBack(ctx, s, c.OutOrStdout(), home, sdkBinary(binary))
			})
		},
	}
	c.Flags().StringVar(&binary, "binary", "", "the chain's program")
	_ = c.MarkFlagRequired("binary") // it exists
	return withHome(c, &home, "the node's directory")
}

// rollBack runs the chain's own rollback command. That takes the height from CometBFT's two databases,
// so they exist while it runs.
func rollBack(ctx context.Context, s *registry.Scope, w io.Writer, home string, app sdkBinary) error {
	config, err := readCometConfig(home) // as the application does
	if err != nil {
		return err
	}
	if config.Backend != "goleveldb" {
		return fmt.Errorf("%s: db_backend is %q, want goleveldb; name the application's as app-db-backend in app.toml", cometFile, config.Backend)
	}
	path := filepath.Join(home, storeDir)
	if exists, err := pebble.Exists(path); !exists {
		return errors.Join(fmt.Errorf("there is no store in %s", path), err)
	}
	var db *pebble.DB
	err = checkUnwritten(ctx, path)
	if err == nil {
		db, err = pebble.Open(s, path, pebble.Config{})
	}
	if errors.Is(err, pebble.ErrLocked) {
		return fmt.Errorf("%w; the node must be stopped", err)
	}
	if err != nil {
		return damage.WithRemedy(err, blockstore.CorruptRemedy)
	}
	to, err := abci.LastConfirmed(db)
	if err != nil {
		return err
	}
	// With one more block than the state has, CometBFT answers with the state's height and app hash.
	err = errors.Join(
		lendDatabase(s, filepath.Join(config.DBDir, "blockstore.db"), "blockStore", &storepb.BlockStoreState{Height: to.Height + 1}),
		lendDatabase(s, filepath.Join(config.DBDir, "state.db"), "stateKey", cometState(to)))
	if err == nil {
		_, err = app.run(ctx, home, "rollback")
	}
	if err == nil {
		err = abci.NoteRollback(ctx, db)
	}
	if err == nil {
		_, err = fmt.Fprintf(w, "the application is back at block %d, app hash %X\n", to.Height, to.AppHash)
	}
	return err
}

// silenceMax is the time within which a running validator changes its store. It does so every two seconds.
const silenceMax = 6 * time.Second

// checkUnwritten watches a store that was not closed, and returns pebble.ErrLocked if it changes. The host
// does not see the lock of a node in a virtual machine, and a store that is opened twice loses writes.
func checkUnwritten(ctx context.Context, path string) error {
	marker, _ := os.ReadFile(filepath.Join(path, "SYNOD")) // pebble.Open reports the error
	if !bytes.HasSuffix(marker, []byte(" open\n")) {
		return nil
	}
	return pebble.View(ctx, path, pebble.Config{}, func(ctx context.Context, _ store.Store) error { return env.Sleep(ctx, silenceMax) })
}

// cometState has placeholders for the fields that must parse and are not used.
func cometState(at abci.Status) *statepb.State {
	key := make(ed25519.PubKey, ed25519.PubKeySize)
	v := &typespb.Validator{Address: key.Address(), VotingPower: 1}
	v.PubKey = &cryptopb.PublicKey{Sum: &cryptopb.PublicKey_Ed25519{Ed25519: key}} // the field of v0.38
	set := &typespb.ValidatorSet{Validators: []*typespb.Validator{v}, Proposer: v}
	return &statepb.State{
		LastBlockHeight: at.Height, AppHash: at.AppHash,
		LastValidators: set, Validators: set, NextValidators: set, ConsensusParams: blocks.DefaultParams().ToProto(),
	}
}

// lendDatabase creates a database with one record, and removes it when s closes.
func lendDatabase(s *registry.Scope, path, key string, record interface{ Marshal() ([]byte, error) }) error {
	value, err := record.Marshal()
	if err != nil {
		return err
	}
	_, err = registry.Acquire(s, path,
		func(context.Context) (string, error) { return path, os.Mkdir(path, 0o700) },
		func(_ context.Context, path string) error { return os.RemoveAll(path) })
	if errors.Is(err, os.ErrExist) {
		return fmt.Errorf("%s is left from CometBFT or from an interrupted rollback: move it away", path)
	} else if err != nil {
		return err
	}
	db, err := leveldb.OpenFile(path, nil)
	if err != nil {
		return err
	}
	return errors.Join(db.Put([]byte(key), value, nil), db.Close())
}
