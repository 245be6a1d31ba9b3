package peersharing

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/p2ptest"
	"github.com/synodkit/synod/p2p/protogen/gen"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func TestGenerated(t *testing.T) {
	files, err := gen.Files(Protocol(), gen.Config{Package: "peersharing", Unexported: true})
	require.NoError(t, errors.Join(err, gen.Check(".", files)))
}

func samples() []table.Message {
	return []table.Message{&MsgAsk{Most: 5, Addr: "/ip4/1.2.3.4/p2p/a"}, &MsgPeers{Addrs: []string{"b", "c"}}, new(MsgDone)}
}

func TestGolden(t *testing.T) {
	p2ptest.Golden(t, samples(),
		"00000016008205"+"72"+"2f6970342f312e322e332e342f7032702f61",
		"000000070181"+"8261626163",
		"0000000102",
	)
}

func TestHostile(t *testing.T) { p2ptest.HostileSuite(t, Protocol(), samples()...) }

func FuzzMessages(f *testing.F) { p2ptest.FuzzMessages(f, Protocol(), samples()...) }

func TestParseRefuses(t *testing.T) {
	p2ptest.Refused(t, Protocol(), map[string]table.Message{
		"ask with a space":    &MsgAsk{Most: 1, Addr: "a b"},
		"long address":        &MsgPeers{Addrs: []string{strings.Repeat("a", AddrBytesMax+1)}},
		"empty address":       &MsgPeers{Addrs: []string{""}},
		"without an identity": &MsgPeers{Addrs: []string{"/ip4/1.2.3.4/"}},
		"beyond ASCII":        &MsgPeers{Addrs: []string{"ä"}},
		"unsorted":            &MsgPeers{Addrs: []string{"b", "a"}},
		"twice":               &MsgPeers{Addrs: []string{"a", "a"}},
	})
}

// talk runs both sides over a pipe; a responder that answers by itself may be in the place of ours.
func talk(ctx context.Context, most int, answer func(ctx context.Context, c p2p.Conn) error) (got []string, err error) {
	mine, theirs := p2ptest.Pipe(ctx)
	err = registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		s.Go("answer", func(ctx context.Context) error { return answer(ctx, p2p.Conn{Peer: "asker", Stream: theirs}) })
		got, err = Ask(ctx, p2p.Conn{Peer: "other", Stream: mine}, "here/asker", most)
		return err
	})
	return got, err
}

// TestAsk: the answer is what the other side shares, as far as it was asked for and may be told.
func TestAsk(t *testing.T) {
	rep := sim.Run(1, func(ctx context.Context) error {
		got, err := talk(ctx, 3, func(ctx context.Context, c p2p.Conn) error {
			return Answer(ctx, c, func(_ context.Context, ask *MsgAsk) []string {
				return []string{"d", "no form", ask.Addr, "c", "b"}
			})
		})
		if err == nil && fmt.Sprint(got) != "[c d here/asker]" {
			err = fmt.Errorf("got %v", got)
		}
		return err
	})
	require.NoError(t, rep.Err)
}

// TestMoreThanAsked: who tells more breaks the protocol.
func TestMoreThanAsked(t *testing.T) {
	rep := sim.Run(1, func(ctx context.Context) error {
		_, err := talk(ctx, 2, func(ctx context.Context, c p2p.Conn) error {
			many := p2ptest.FrameOf(&MsgPeers{Addrs: []string{"a", "b", "c"}})
			_, err := c.Stream.Write(many)
			return err
		})
		return err
	})
	var v *p2p.Violation
	require.ErrorAs(t, rep.Err, &v)
	require.Equal(t, p2p.Invalid, v.Kind)
}

func TestExchangeSendsOnlyWhatThePeerAccepts(t *testing.T) {
	hash := "/certhash/" + strings.Repeat("h", 100)
	long := strings.Repeat("x", AddrBytesMax) + "/a"
	for _, c := range []struct{ mine, want []string }{
		{nil, []string{""}},
		{[]string{long, "no form"}, []string{""}},
		{[]string{"/w" + hash + "1" + hash + "2/p2p/a"}, []string{"/w" + hash + "1/p2p/a"}},
		{[]string{long, "5/a", "5/a", "4/a", "3/a", "2/a", "1/a"}, []string{"5/a", "4/a", "3/a", "2/a"}},
	} {
		var received, answer []string
		report := sim.Run(1, func(ctx context.Context) error {
			ours, theirs := p2ptest.Pipe(ctx)
			return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) (err error) {
				s.Go("answer", func(ctx context.Context) error {
					return Answer(ctx, p2p.Conn{Peer: "a", Stream: theirs}, func(_ context.Context, ask *MsgAsk) []string {
						received = append(received, ask.Addr)
						return []string{"c", "d"}
					})
				})
				answer, err = Exchange(ctx, p2p.Conn{Peer: "b", Stream: ours}, c.mine, 2)
				return err
			})
		})
		require.NoError(t, report.Err)
		require.Equal(t, c.want, received)
		require.Equal(t, []string{"c", "d"}, answer)
	}
}
