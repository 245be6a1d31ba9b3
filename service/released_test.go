package service

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Clients of release b2de3a6 know each cause by this bit.
func TestReleasedCauses(t *testing.T) {
	for bit, cause := range []error{
		ErrUncertain, ErrRejected, ErrResult, ErrUnavailable, ErrTooLarge, ErrInvalid, ErrDenied,
		ErrNotMember, ErrOtherCluster, ErrFenced, ErrUnreachable, ErrNeedsApproval,
	} {
		require.Equal(t, uint64(1)<<bit, failure(cause).Causes, cause)
	}
}
