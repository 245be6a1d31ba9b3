//go:build wide

package scenarios

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/tendermint"
)

func TestMutantNamesATendermintRule(t *testing.T) {
	spec := tendermint.RoundSpec()
	for _, guard := range []string{"L34 prevotes differ/step = prevote", "L47 precommits differ/running"} {
		_, err := assure.NewScript(spec, spec.Models[0], guard)
		require.NoError(t, err)
	}
}
