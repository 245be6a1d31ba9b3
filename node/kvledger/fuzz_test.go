package kvledger_test

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/testnet/spec"
)

type compositeKey struct {
	Name string
	ID   [2]byte
	Rank int8
}

const composites kvledger.Table[compositeKey, []int] = "composites"

// A query is refused as such or answered with JSON, and no proof yields another answer than the state.
func FuzzQueryAndProof(f *testing.F) {
	ch := squaresChain(f)
	l := bank(nil).Spec(squares, balances, notes, composites)
	for _, query := range []string{
		"squares/-4", "squares/3", "squares:145", "squares@/8000000000000004", "@version", "notes", "notes/a b",
		"balances/" + key(1).Public().String(), `composites/{"Name":"a","Rank":-1}`, "cubes/1",
	} {
		proof, _ := l.ProveQuery(ch.State(), query) // nil for a query that is refused
		f.Add(query, proof)
		f.Add("squares/6", proof)
	}
	f.Fuzz(func(t *testing.T, query string, proof []byte) {
		want, wantFound, err := l.Query(ch.State(), query)
		got, found, unproven := l.VerifyQuery(ch.Genesis(), ch.Block(), query, proof)
		if err != nil {
			require.ErrorIs(t, err, spec.ErrQuery)
			require.Error(t, unproven)
			return
		}
		require.Equal(t, wantFound, json.Valid([]byte(want)))
		if unproven != nil {
			got, found, err = l.VerifyQuery(ch.Genesis(), ch.Block(), query, must(l.ProveQuery(ch.State(), query)))
			require.NoError(t, err)
		}
		require.Equal(t, want, got)
		require.Equal(t, wantFound, found)
	})
}
