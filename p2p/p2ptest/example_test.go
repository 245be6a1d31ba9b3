package p2ptest_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/chainsync"
	"github.com/synodkit/synod/p2p/keepalive"
	"github.com/synodkit/synod/p2p/p2ptest"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
)

// Attacks lists what HostileSuite sends in one state, for a test that has a transport of its own.
func ExampleAttacks() {
	p := keepalive.Protocol()
	samples := map[byte]table.Message{0: &keepalive.MsgPing{}, 1: &keepalive.MsgPong{}, 2: &keepalive.MsgDone{}}
	for _, attack := range p2ptest.Attacks(p, table.Initiator, p.State("Pinged"), samples) {
		switch attack.Then {
		case p2ptest.Leave:
			fmt.Printf("close after byte %d: %v\n", len(attack.Bytes), attack.Want)
		case p2ptest.Drip:
			fmt.Printf("send single bytes for ever: %v\n", attack.Want)
		}
	}
	// Output:
	// close after byte 1: truncated
	// close after byte 4: truncated
	// close after byte 6: truncated
	// send single bytes for ever: timeout
}

// A transport of your own must pass every case. StreamSuite runs them as subtests.
func ExampleStreamCases() {
	passed := 0
	for _, c := range p2ptest.StreamCases() {
		report := sim.Run(1, func(ctx context.Context) error {
			a, b := simnet.NewLink(ctx, simnet.Config{Latency: time.Millisecond}).Pipe()
			return c.Run(ctx, a, b)
		})
		if report.Err != nil {
			fmt.Println(c.Name, report.Err)
			continue
		}
		passed++
	}
	fmt.Println("all pass:", passed == len(p2ptest.StreamCases()))
	// Output: all pass: true
}

// Golden pins the bytes of a message: its length, its tag and its body.
func ExampleGolden() {
	t := new(testing.B) // of the test function
	p2ptest.Golden(t, []table.Message{&keepalive.MsgPing{Cookie: 7}}, "00000003008107")
	fmt.Println("failed:", t.Failed())
	// Output: failed: false
}

// A decoder must refuse a message that is over the protocol's limits.
func ExampleRefused() {
	t := new(testing.B) // of the test function
	p, flood := chainsync.Protocol(), &chainsync.MsgFindIntersect{Points: make([]chain.Point, 1000)}
	p2ptest.Refused(t, p, map[string]table.Message{"too many points": flood})
	fmt.Println("failed:", t.Failed())
	fmt.Println(p2ptest.Parse(p, flood))
	// Output:
	// failed: false
	// chainsync: 1000 points, of 1 to 64
}

// Generated code and reflection must agree on a valid body, and on all that nearly are.
func ExampleSameCodec() {
	var differences error
	for _, body := range p2ptest.Spoilt([]byte{0x81, 0x07}) {
		differences = errors.Join(differences, p2ptest.SameCodec(new(keepalive.MsgPing), body))
	}
	fmt.Println(differences)
	// Output: <nil>
}

// A session refuses to send what breaks a rule of its table, so a mock of a faulty peer needs a
// table without the rules. This one answers with a wrong cookie.
func ExampleUnruled() {
	report := sim.Run(1, func(ctx context.Context) error {
		a, b := p2ptest.Pipe(ctx)
		honest := p2p.NewSession(ctx, keepalive.Protocol(), table.Initiator, p2p.Conn{Peer: "faulty", Stream: a})
		faulty := p2p.NewSession(ctx, p2ptest.Unruled(keepalive.Protocol()), table.Responder, p2p.Conn{Stream: b})
		if err := errors.Join(honest.Send(&keepalive.MsgPing{Cookie: 1}), honest.Flush()); err != nil {
			return err
		}
		if _, err := faulty.Recv(); err != nil {
			return err
		}
		if err := errors.Join(faulty.Send(&keepalive.MsgPong{Cookie: 2}), faulty.Flush()); err != nil {
			return err
		}
		_, err := honest.Recv()
		return err
	})
	fmt.Println(report.Err)
	// Output:
	// p2p: peer faulty: invalid in keepalive/Pinged: Pong.Cookie is 2, and the cookie that went out is 1
}
