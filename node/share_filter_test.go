package node

import (
	"net/netip"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSharedAddressesSuitTheAsker(t *testing.T) {
	const public, other = "192.0.2.1", "198.51.100.1"
	for _, c := range []struct {
		host, asker, owner string
		want               bool
	}{
		{"/ip4/" + other, public, other, true},
		{"/dns/a.example", public, other, true},
		{"/ip4/10.0.0.1", public, other, false},
		{"/ip4/100.64.0.1", public, other, false},
		{"/ip6/fd00::1", public, other, false},
		{"/ip4/10.0.0.1", public, public, true},
		{"/ip4/10.0.0.1", "10.0.0.2", "10.0.0.1", true},
		{"/ip4/10.0.0.1", "", "", true},
		{"/ip4/10.0.0.1", "", other, true},
		{"/ip4/127.0.0.1", "10.0.0.2", "127.0.0.1", false},
		{"/ip4/127.0.0.1", "127.0.0.1", other, false},
		{"/ip4/127.0.0.1", "::1", "127.0.0.1", true},
	} {
		asker, _ := netip.ParseAddr(c.asker)
		owner, _ := netip.ParseAddr(c.owner)
		require.Equal(t, c.want, canReach(c.host+"/tcp/1/p2p/id", asker, owner), "%+v", c)
	}
}
