package kvledger

import (
	"log/slog"
	"reflect"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/testnet/spec"
)

func TestSchemaMarksATypesOwnTextForm(t *testing.T) {
	type args struct {
		Level  slog.Level
		To     sign.PublicKey
		Amount uint64
	}
	fields := make([]spec.TypeField, 3)
	addFlags(reflect.TypeFor[args](), fields)
	require.Equal(t, []spec.TypeField{{Flag: "level", OwnText: true}, {Flag: "to"}, {Flag: "amount"}}, fields)
}
