package assure_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/algorand"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/bullshark"
	"github.com/synodkit/synod/consensus/gasper"
	"github.com/synodkit/synod/consensus/grandpa"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/icc"
	"github.com/synodkit/synod/consensus/jolteon"
	"github.com/synodkit/synod/consensus/kraft"
	"github.com/synodkit/synod/consensus/modsmart"
	"github.com/synodkit/synod/consensus/mysticeti"
	"github.com/synodkit/synod/consensus/smartbft"
	"github.com/synodkit/synod/consensus/snowman"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/consensus/zab"
	"github.com/synodkit/synod/internal/long"
)

// byRounds walks the last model that is not long, or with -long all of them.
func byRounds[P any](t *testing.T, s host.Spec[P]) {
	name, _ := s.Protocol.Describe()
	t.Run(name, func(t *testing.T) {
		if !long.On() {
			s.Models = slices.DeleteFunc(s.Models, func(m host.Model[P]) bool { return m.Long })
			s.Models = s.Models[len(s.Models)-1:]
			s.Models[0].Steps = 1
		}
		require.NoError(t, assure.WalkRounds(t.Context(), t.Output(), s, host.CheckOptions{Seeds: long.N(1, 20)}))
	})
}

func TestProtocolsByRounds(t *testing.T) {
	byRounds(t, tendermint.RoundSpec())
	if !long.Wide() {
		return
	}
	byRounds(t, jolteon.Spec())
	byRounds(t, modsmart.Spec())
	byRounds(t, modsmart.CrashSpec())
	byRounds(t, smartbft.Spec())
	byRounds(t, algorand.Spec())
	byRounds(t, icc.Spec())
	byRounds(t, snowman.Spec())
	byRounds(t, kraft.Spec())
	if long.On() {
		byRounds(t, zab.Spec())
		byRounds(t, grandpa.Spec())
		byRounds(t, gasper.Spec())
		byRounds(t, bullshark.Spec())
		byRounds(t, mysticeti.Spec())
	}
}
