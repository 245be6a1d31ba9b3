package mdns

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/dns/dnsmessage"
)

// TestRecords: what one says another reads, of the same service and not its own.
func TestRecords(t *testing.T) {
	a, b, x := records{"_s._udp", "a"}, records{"_s._udp", "b"}, records{"_x._udp", "x"}
	question, err := a.question()
	require.NoError(t, err)
	addrs := []string{"/ip4/10.0.0.1/tcp/1/p2p/a", "/ip6/fd00::1/tcp/1/p2p/a"}
	answer := a.answer(addrs)
	for _, tc := range []struct {
		who    records
		packet []byte
		asked  bool
		addrs  []string
	}{
		{a, question, true, nil}, {b, question, true, nil}, {x, question, false, nil},
		{a, answer, false, nil}, {b, answer, false, addrs}, {x, answer, false, nil},
		{b, nil, false, nil}, {b, answer[:len(answer)-1], false, nil},
	} {
		asked, got := tc.who.parse(tc.packet)
		require.Equal(t, tc.asked, asked)
		require.Equal(t, tc.addrs, got)
	}
	require.Nil(t, a.answer([]string{strings.Repeat("x", 300)}), "a string of TXT has 255 bytes at most")
	many := make([]string, 100)
	for i := range many {
		many[i] = fmt.Sprintf("%0200d", i)
	}
	require.Nil(t, a.answer(many), "more than a packet")
}

// TestTold: who is reached beyond this machine does not tell of loopback.
func TestTold(t *testing.T) {
	for _, tc := range []struct {
		all, told []string
		here      bool
	}{
		{[]string{"/ip4/127.0.0.1/tcp/1", "/ip6/::1/tcp/1"}, []string{"/ip4/127.0.0.1/tcp/1", "/ip6/::1/tcp/1"}, true},
		{[]string{"/ip4/127.0.0.1/tcp/1", "/ip4/10.0.0.1/tcp/1"}, []string{"/ip4/10.0.0.1/tcp/1"}, false},
	} {
		told, here := Config{Addrs: func() []string { return tc.all }}.told()
		require.Equal(t, tc.told, told)
		require.Equal(t, tc.here, here)
	}
}

// FuzzParse: no packet does more than say nothing.
func FuzzParse(f *testing.F) {
	r := records{"_s._udp", "a"}
	question, _ := r.question()
	f.Add(question)
	f.Add(records{"_s._udp", "b"}.answer([]string{"/ip4/10.0.0.1/tcp/1/p2p/b"}))
	f.Fuzz(func(t *testing.T, b []byte) {
		_, addrs := r.parse(b)
		if len(addrs) > addrsMax {
			t.Fatalf("%d addresses", len(addrs))
		}
		for _, a := range addrs {
			if len(a) > len(b) {
				t.Fatalf("%q of a packet of %d bytes", a, len(b))
			}
		}
	})
}

func TestAnswerLocatesTheInstance(t *testing.T) {
	local := netip.MustParseAddr("10.0.0.9")
	for addr, want := range map[string]dnsmessage.ResourceBody{
		"/ip4/10.0.0.1/tcp/7/p2p/a":        &dnsmessage.AResource{A: [4]byte{10, 0, 0, 1}},
		"/ip6/fd00::1/udp/7/quic-v1/p2p/a": &dnsmessage.AAAAResource{AAAA: [16]byte{0: 0xfd, 15: 1}},
		"/dns4/a.local/tcp/7/p2p/a":        &dnsmessage.AResource{A: local.As4()},
	} {
		var m dnsmessage.Message
		require.NoError(t, m.Unpack(records{"_s._udp", "a"}.answer([]string{addr}, local)))
		require.Len(t, m.Additionals, 3)
		service, address := m.Additionals[0], m.Additionals[1]
		require.Equal(t, "a._s._udp.local.", service.Header.Name.String())
		require.Equal(t, &dnsmessage.SRVResource{Target: address.Header.Name, Port: 7}, service.Body)
		require.Equal(t, want, address.Body)
	}
}

func TestUnusableAddressesHideNoOthers(t *testing.T) {
	a, b := records{"_s._udp", "a"}, records{"_s._udp", "b"}
	all := []string{"/dns4/" + strings.Repeat("x", 250)}
	for i := range 500 {
		all = append(all, fmt.Sprintf("/ip4/10.0.0.1/tcp/%d/p2p/a", i))
	}
	told, _ := Config{Addrs: func() []string { return all }}.told()
	require.LessOrEqual(t, len(a.answer(told)), 1472)
	_, got := b.parse(a.answer(told))
	require.Equal(t, all[1:3], got)

	_, got = b.parse(a.answer([]string{"/ip4/127.0.0.1/tcp/1/p2p/a", "/ip6/::1/tcp/1/p2p/a", all[1]}))
	require.Equal(t, []string{all[1], "/ip4/127.0.0.1/tcp/1/p2p/a"}, got)
}
