package up

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/consensus"
)

func TestPartitionOfAProtocolThatToleratesNoFault(t *testing.T) {
	unanimous := catalog.Entry{Name: "unanimous"}
	unanimous.Traits.Quorum = func(total consensus.Weight) consensus.Weight { return total }
	require.EqualError(t, Options{Nodes: 4}.tooFewToPartition(unanimous),
		"--partition with --nodes 4: unanimous does not continue while a node is cut off")
}
