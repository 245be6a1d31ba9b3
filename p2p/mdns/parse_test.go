package mdns

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/dns/dnsmessage"
)

func TestWhatIsReadOfAPacket(t *testing.T) {
	type (
		message   = dnsmessage.Message
		questions = []dnsmessage.Question
		resources = []dnsmessage.Resource
	)
	ask := func(name string) dnsmessage.Question {
		return dnsmessage.Question{Name: dnsmessage.MustNewName(name), Type: dnsmessage.TypePTR}
	}
	record := func(name string, kind dnsmessage.Type, data string) resources {
		header := dnsmessage.ResourceHeader{Name: dnsmessage.MustNewName(name)}
		return resources{{Header: header, Body: &dnsmessage.UnknownResource{Type: kind, Data: []byte(data)}}}
	}
	text := func(data string) resources { return record("B._S._UDP.local.", dnsmessage.TypeTXT, data) }
	ours, other := ask("_S._UDP.local."), ask("_x._udp.local.")
	const x, y, z = "\x09dnsaddr=x", "\x09dnsaddr=y", "\x09dnsaddr=z"
	for name, c := range map[string]struct {
		m     message
		asked bool
		addrs string
	}{
		"among other questions":   {message{Questions: questions{other, ours, other}}, true, ""},
		"repeated in a response":  {message{Header: dnsmessage.Header{Response: true}, Questions: questions{ours}}, false, ""},
		"the 65th question":       {message{Questions: append(slices.Repeat(questions{other}, 64), ours)}, false, ""},
		"the 64th and 65th":       {message{Questions: slices.Repeat(questions{other}, 63), Answers: text(x), Additionals: text(y)}, false, "x"},
		"two of all sections":     {message{Answers: text(x), Authorities: text(y + z), Additionals: text(z)}, false, "x y"},
		"another kind of record":  {message{Answers: record("b._s._udp.local.", dnsmessage.TypeSRV, x), Additionals: text(y)}, false, "y"},
		"our own, in upper case":  {message{Answers: record("A._s._udp.local.", dnsmessage.TypeTXT, x)}, false, ""},
		"other and cut off texts": {message{Answers: text("\x00\x03a=b" + x + y[:9])}, false, "x"},
	} {
		packet, err := c.m.Pack()
		require.NoError(t, err)
		asked, addrs := records{"_s._udp", "a"}.parse(packet)
		require.Equal(t, c.asked, asked, name)
		require.Equal(t, c.addrs, strings.Join(addrs, " "), name)
	}
}

func TestPacketOfMoreThan9000BytesIsLeftOut(t *testing.T) {
	r := records{"_s._udp", "a"}
	question, _ := r.question()
	for size, want := range map[int]bool{9000: true, 9001: false} {
		asked, _ := r.parse(append(question, make([]byte, size-len(question))...))
		require.Equal(t, want, asked)
	}
}

func TestAnswerHasRoomFor1100BytesOfAddresses(t *testing.T) {
	sized := func(sizes ...int) (addrs []string) {
		for _, size := range sizes {
			addrs = append(addrs, strings.Repeat("x", size))
		}
		return addrs
	}
	require.Equal(t, sized(247, 247, 247, 247, 67), fitting(sized(248, 247, 247, 247, 247, 68, 67, 1)))
}

func TestRelayIsNotOurLocation(t *testing.T) {
	ip, port := endpoint([]string{"/ip4/10.0.0.1/tcp/1/p2p/r/p2p-circuit/p2p/a", "/dns4/a/tcp/2", "/ip4/10.0.0.3/tcp/3", "/ip4/10.0.0.4/tcp/4"})
	require.Equal(t, "10.0.0.3", ip.String())
	require.EqualValues(t, 3, port)
}

func TestAnswerIsAResponseThatPointsToTheInstance(t *testing.T) {
	var m dnsmessage.Message
	require.NoError(t, m.Unpack(records{"_s._udp", "a"}.answer([]string{"/dns4/a/tcp/1"})))
	require.Equal(t, dnsmessage.Header{Response: true, Authoritative: true}, m.Header)
	require.Equal(t, "_s._udp.local.", m.Answers[0].Header.Name.String())
	require.EqualValues(t, 120, m.Answers[0].Header.TTL)
	require.Equal(t, &dnsmessage.PTRResource{PTR: dnsmessage.MustNewName("a._s._udp.local.")}, m.Answers[0].Body)
}

func TestWhichAddressesLeadOnlyHere(t *testing.T) {
	for addr, want := range map[string]bool{"/ip4/127.9.9.9/tcp/1": true, "/ip6/::1/tcp/1": true, "/ip6/::12/tcp/1": false} {
		told, here := Config{Addrs: func() []string { return slices.Repeat([]string{addr}, 100) }}.told()
		require.Equal(t, want, here, addr)
		require.Less(t, len(told), 100, "they must fit into an answer")
	}
}
