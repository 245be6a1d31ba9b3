package tipheaders

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func TestHeadersStayUntilTheLastCallEnds(t *testing.T) {
	first := chain.NewHeader(chain.Fields{BlockNo: 1}, nil)
	second := chain.NewHeader(chain.Fields{BlockNo: 2}, nil)
	found := func(a, b chain.Tip) bool {
		headerA, headerB, ok := Find(a, b)
		return ok && headerA == first && headerB == second
	}
	require.True(t, Lend(first, second, func(a, b chain.Tip) bool { return Lend(first, second, found) && found(a, b) }))
	require.Empty(t, loans)
}
