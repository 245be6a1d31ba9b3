package transports_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/request"
	"github.com/synodkit/synod/stm"
)

// doubling is a question whose answer is twice its number.
func doubling(within time.Duration) request.Kind[int, int] {
	return request.Kind[int, int]{Name: "double", Version: 1, QuestionBytes: 9, AnswerBytes: 9, Within: within}
}

// team is a coordinator on network a, and a worker on b that dials it and only serves.
type team struct {
	scores   mesh.Scores
	miscount atomic.Bool // answers are wrong

	answers    stm.Var[int]
	violations stm.Var[int]
}

const answerWithin = 500 * time.Millisecond

// script returns a script that begins when both run.
func (t *team) script(run func(context.Context, pair) error) script {
	protocol := doubling(answerWithin).Protocol()
	return script{protocols: []string{protocol.ID()}, run: func(ctx context.Context, p pair) error {
		coordinator := mesh.Config{Network: p.a, Sessions: []mesh.Session{{Protocol: protocol, Start: t.ask}}, Scores: t.scores}
		worker := mesh.Config{Network: p.b, Sessions: []mesh.Session{{Protocol: protocol, Serve: t.answer}}, Dial: []string{p.addrOfA}}
		p.scope.Go("coordinator", func(ctx context.Context) error { return mesh.Run(ctx, coordinator) })
		p.scope.Go("worker", func(ctx context.Context) error { return mesh.Run(ctx, worker) })
		return run(ctx, p)
	}}
}

func (t *team) ask(ctx context.Context, c p2p.Conn) error {
	asker := doubling(answerWithin).Start(ctx, c)
	defer asker.Close()
	for {
		got, err := asker.Ask(21)
		if err != nil {
			return err
		}
		if got != 42 {
			defer increment(env.WithoutCancel(ctx), &t.violations)
			return asker.Invalid(p2p.Unproven(errors.New("not twice the number")))
		}
		increment(ctx, &t.answers)
		if err := env.Sleep(ctx, 100*time.Millisecond); err != nil {
			return err
		}
	}
}

func (t *team) answer(ctx context.Context, c p2p.Conn) error {
	return doubling(answerWithin).Serve(ctx, c, func(_ context.Context, n int) (int, error) {
		if t.miscount.Load() {
			return 0, nil
		}
		return 2 * n, nil
	})
}

func increment(ctx context.Context, n *stm.Var[int]) {
	stm.Commit(ctx, func(tx *stm.Tx) {
		n.Set(tx, n.Get(tx)+1)
	})
}

// works waits for further answers. One might still come from a session that has just been dropped.
func (t *team) works(ctx context.Context) error {
	before := t.answers.Load(ctx)
	return await(ctx, "answers", func(tx *stm.Tx) bool { return t.answers.Get(tx) >= before+2 })
}

// violate returns when the coordinator has reported a wrong answer.
func (t *team) violate(ctx context.Context) error {
	before := t.violations.Load(ctx)
	t.miscount.Store(true)
	defer t.miscount.Store(false)
	return await(ctx, "a violation", func(tx *stm.Tx) bool { return t.violations.Get(tx) > before })
}

// dropByPause holds up the connection until the coordinator has given the worker up.
func (p pair) dropByPause(ctx context.Context) error {
	if err := p.pause(ctx, true); err != nil {
		return err
	}
	return await(ctx, "the drop", func(tx *stm.Tx) bool { return len(p.a.Connected(tx)) == 0 })
}

// inTurn runs steps until one fails.
func inTurn(ctx context.Context, steps ...func(context.Context) error) error {
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (p pair) resume(ctx context.Context) error { return p.pause(ctx, false) }

func TestServerReturnsAfterAViolation(t *testing.T) {
	onEveryNetwork(t, func() script {
		team := new(team)
		return team.script(func(ctx context.Context, _ pair) error { return inTurn(ctx, team.works, team.violate, team.works) })
	})
}

func TestServerReturnsAfterAPause(t *testing.T) {
	onEveryNetwork(t, func() script {
		team := new(team)
		return team.script(func(ctx context.Context, p pair) error {
			return inTurn(ctx, team.works, p.dropByPause, p.resume, team.works)
		})
	})
}

func TestServerReturnsAfterARefusal(t *testing.T) {
	onEveryNetwork(t, func() script {
		team := new(team)
		s := team.script(func(ctx context.Context, _ pair) error { return team.works(ctx) })
		var asked atomic.Int32
		s.refuse = func() bool { return asked.Add(1) == 1 }
		return s
	})
}
