//go:build wide

package scenarios

import (
	"context"
	"errors"
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/testnet"
	"github.com/synodkit/synod/node/testnet/spec"
)

func idleApp() kvledger.App[struct{ Note string }] {
	return kvledger.App[struct{ Note string }]{Name: "idle", Execute: func(*kvledger.Context, struct{ Note string }) error { return nil }}
}

// Open may need what only a node's machine has, such as a database.
func TestInitDoesNotOpenANode(t *testing.T) {
	l := idleApp().Spec()
	l.Open = func(context.Context, spec.Node) (cfg node.Config[kvledger.State, kvledger.Tx], _ error) {
		t.Error("init has called Open")
		return cfg, nil
	}
	require.NoError(t, testnet.Run(t.Context(), l, []string{"init", "--out", t.TempDir()}, io.Discard, io.Discard))
}

// A program has its own --genesis-data, and completes its application in Open.
func TestInitWithOwnGenesisData(t *testing.T) {
	incomplete := idleApp()
	incomplete.Init = func(*kvledger.Context, kvledger.Genesis) error { return errors.New("the holders are not loaded") }
	l := incomplete.Spec()
	l.Open = idleApp().Open
	l.Options = append(l.Options, spec.Field{Name: "genesis-data", Kind: spec.Text})
	args := []string{"init", "--out", t.TempDir(), "--genesis-data", "no file"}
	require.NoError(t, testnet.Run(t.Context(), l, args, io.Discard, io.Discard))
}
