package request

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/p2ptest"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

type balanceOf struct {
	_       struct{} `cbor:",toarray"`
	Account string
}

type balance struct {
	_     struct{} `cbor:",toarray"`
	Known bool
	Coins uint64
}

var balances = Kind[balanceOf, balance]{Name: "balance", Version: 1, QuestionBytes: 64, AnswerBytes: 16, Within: 5 * time.Second}

// A protocol of two types.
func Example() {
	ctx := context.Background()
	mine, theirs := p2ptest.Pipe(ctx)
	err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		s.Go("bank", func(ctx context.Context) error {
			return balances.Serve(ctx, p2p.Conn{Stream: theirs}, func(_ context.Context, q balanceOf) (balance, error) {
				return balance{Known: q.Account == "alice", Coins: 7}, nil
			})
		})
		bank := balances.Start(ctx, p2p.Conn{Stream: mine})
		b, err := bank.Ask(balanceOf{Account: "alice"})
		fmt.Println(b.Known, b.Coins, err)
		return bank.Close()
	})
	fmt.Println(err)
	// Output:
	// true 7 <nil>
	// <nil>
}

func samples() []table.Message {
	return []table.Message{&question[balanceOf]{balanceOf{Account: "bob"}}, &answer[balance]{balance{Known: true, Coins: 9}}, &done{}}
}

func TestGolden(t *testing.T) {
	p2ptest.Golden(t, samples(), "00000006008163626f62", "000000040182f509", "0000000102")
}

func TestHostile(t *testing.T) { p2ptest.HostileSuite(t, balances.Protocol(), samples()...) }

func FuzzMessages(f *testing.F) { p2ptest.FuzzMessages(f, balances.Protocol(), samples()...) }

// What the one who answers fails by is its own, and ends the session without blame.
func TestReplyFails(t *testing.T) {
	errBroke := errors.New("broke")
	rep := sim.Run(1, func(ctx context.Context) error {
		mine, theirs := p2ptest.Pipe(ctx)
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			s.Go("bank", func(ctx context.Context) error {
				err := balances.Serve(ctx, p2p.Conn{Stream: theirs}, func(context.Context, balanceOf) (balance, error) { return balance{}, errBroke })
				if !errors.Is(err, errBroke) {
					return fmt.Errorf("ended by %w", err)
				}
				return nil
			})
			bank := balances.Start(ctx, p2p.Conn{Stream: mine})
			_, err := bank.Ask(balanceOf{})
			var v *p2p.Violation
			if err == nil || errors.As(err, &v) || bank.Close() != err {
				return fmt.Errorf("asked, and got %v", err)
			}
			return nil
		})
	})
	require.NoError(t, rep.Err)
}

func TestKindWithoutLimitsBlamesNobody(t *testing.T) {
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		mine, _ := p2ptest.Pipe(ctx)
		hasty := balances
		hasty.Within = 0
		bank := hasty.Start(ctx, p2p.Conn{Stream: mine})
		_, err := bank.Ask(balanceOf{})
		require.ErrorContains(t, err, `"balance" has Within 0s`)
		require.NotErrorAs(t, bank.Close(), new(*p2p.Violation))
		return nil
	}).Err)
}

func TestSessionAboveOurLimitsIsNoProofOfMalice(t *testing.T) {
	low := Kind[[]byte, []byte]{Name: "echo", Version: 1, QuestionBytes: 64, AnswerBytes: 64, Within: time.Second}
	longQuestions, longAnswers := low, low
	longQuestions.QuestionBytes, longAnswers.AnswerBytes = 1000, 1000
	for _, c := range []struct {
		client, server Kind[[]byte, []byte]
		question       int
	}{{longQuestions, low, 500}, {low, longAnswers, 0}} {
		var reported []*p2p.Violation
		report := func(_ context.Context, v *p2p.Violation) { reported = append(reported, v) }
		require.NoError(t, sim.Run(1, func(ctx context.Context) error {
			mine, theirs := p2ptest.Pipe(ctx)
			return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
				s.Go("server", func(ctx context.Context) error {
					reply := func(context.Context, []byte) ([]byte, error) { return make([]byte, 500), nil }
					_ = c.server.Serve(ctx, p2p.Conn{Stream: theirs, Report: report}, reply) // the stream is reset
					return nil
				})
				asker := c.client.Start(ctx, p2p.Conn{Stream: mine, Report: report})
				_, err := asker.Ask(make([]byte, c.question))
				require.Error(t, err)
				require.Error(t, asker.Close())
				return nil
			})
		}).Err)
		require.Len(t, reported, 1)
		require.ErrorIs(t, reported[0], p2p.ErrUnproven)
	}
}
