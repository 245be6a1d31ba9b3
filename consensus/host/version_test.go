package host

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAdviceBlamesNoSilentMember(t *testing.T) {
	founder := VersionStatus{Ready: 2, Supported: 2, Unsupported: []int{1, 2}, Silent: []int{1, 2}, Unready: []int{1, 2}}
	require.Empty(t, founder.Advice())
	founder.Silent = []int{2}
	require.Equal(t, "rule version 2 is not yet supported by 1 of the members", founder.Advice())

	upgraded := VersionStatus{Running: 1, Ready: 1, Supported: 2, Unsupported: []int{3}, Silent: []int{3}}
	require.Contains(t, upgraded.Advice(), "1 of the members have not stated")
}
