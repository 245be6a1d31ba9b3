package p2p_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p"
)

// Codes go over the wire, and the names of kinds stand in logs and metrics.
func TestCodesAndKindsKeepTheirNumbersAndNames(t *testing.T) {
	require.Equal(t, "[violation supplanted code 0x1006 shutdown]", fmt.Sprint([]p2p.Code{0x1004, 0x1005, 0x1006, 0x1007}))
	kinds := []p2p.ViolationKind{0, p2p.Stalled, p2p.Timeout, p2p.OutOfAgency, p2p.Oversize, p2p.WrongTag, p2p.Truncated, p2p.Garbage, p2p.Invalid, 9}
	require.Equal(t, "[none stalled timeout out of agency oversize wrong tag truncated garbage invalid kind 9]", fmt.Sprint(kinds))
	require.EqualError(t, &p2p.ResetError{Code: p2p.CodeSupplanted}, "p2p: stream reset by us: supplanted")
}

func TestUnprovenKeepsTheTextAndTheCause(t *testing.T) {
	require.NoError(t, p2p.Unproven(nil))
	require.EqualError(t, p2p.Unproven(errWhy), errWhy.Error())
	err := echoing().Invalid(p2p.Unproven(errWhy))
	require.ErrorIs(t, err, errWhy)
	require.ErrorIs(t, err, p2p.ErrUnproven)
}
