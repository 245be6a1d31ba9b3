package blockapp

import (
	"context"
	"iter"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

// letters is a TransactionSource whose transactions are letters. "!" is urgent.
type letters struct {
	pool       string
	candidates string
	body       string

	height chain.BlockNo
	trials int
}

func requestsOf(text string) (requests []host.Request) {
	for _, letter := range []byte(text) {
		requests = append(requests, host.Request{ID: chain.Hash{letter}, Raw: []byte{letter}, Urgent: letter == '!'})
	}
	return requests
}

func (l *letters) Tip(*stm.Tx) chain.Tip { return chain.Tip{BlockNo: l.height} }

func (l *letters) CandidateTransactions(context.Context, int) ([]host.Request, error) {
	return requestsOf(l.candidates), nil
}

func (l *letters) NextTransactions(context.Context, int) ([]host.Request, error) {
	l.trials++
	return requestsOf(l.body), nil
}

func (l *letters) PendingTransactions(*stm.Tx) iter.Seq2[chain.Hash, []byte] {
	return func(yield func(chain.Hash, []byte) bool) {
		for _, r := range requestsOf(l.pool) {
			if !yield(r.ID, r.Raw) {
				return
			}
		}
	}
}

func TestTimedTransactions(t *testing.T) {
	type step struct {
		blocks                 int // that pass first, with one check after each second and block
		pool, candidates, body string
		timed                  string // at the last check
		trials                 int    // so far
	}
	for name, steps := range map[string][]step{
		"transactions that are taken in time cost no trial": {
			{2, "ab", "ab", "ab", "ab", 0},
			{2, "cd", "cd", "cd", "cd", 0},
		},
		"a censored one stays timed, and so does the next": {
			{3, "a", "a", "a", "a", 1},
			{3, "ab", "ab", "ab", "ab", 4},
			{1, "", "", "", "", 4},
		},
		"an omitted one is timed no longer, and seldom tried": {
			{2, "x", "x", "", "x", 0},
			{1, "x", "x", "", "", 1},
			{3 * trialPause, "x", "x", "", "", 4},
		},
		"one that is censored beside an omitted one is timed after the pause": {
			{3, "x", "x", "", "", 1},
			{2, "xa", "xa", "a", "a", 1},
			{trialPause - 3, "xa", "xa", "a", "", 1},
			{1, "xa", "xa", "a", "a", 2},
			{1, "xa", "xa", "a", "a", 3},
			{1, "x", "x", "", "", 3},
		},
		"one behind the candidates is timed until a better one displaces it": {
			{3, "xa", "x", "a", "a", 1},
			{1, "xab", "x", "b", "", 2},
			{5, "xab", "x", "b", "", 2},
		},
		"a supplied one is timed although the pool lacks it": {
			{5, "x", "xa", "a", "a", 3},
		},
		"an urgent one needs no trial, and is not displaced": {
			{5, "!", "!", "!", "!", 0},
			{3, "abc!", "abc!", "abc", "!ab", 1},
		},
	} {
		t.Run(name, func(t *testing.T) {
			var got []step
			require.NoError(t, sim.Run(1, func(ctx context.Context) error {
				var timed TimedTransactions
				source := new(letters)
				for _, s := range steps {
					source.pool, source.candidates, source.body = s.pool, s.candidates, s.body
					var text strings.Builder
					for range s.blocks {
						source.height++
						if err := env.Sleep(ctx, time.Second); err != nil {
							return err
						}
						requests, err := timed.Choose(ctx, source, 2*time.Second, 3)
						if err != nil {
							return err
						}
						text.Reset()
						for _, r := range requests {
							text.Write(r.Raw)
						}
					}
					s.timed, s.trials = text.String(), source.trials
					got = append(got, s)
				}
				return nil
			}).Err)
			require.Equal(t, steps, got)
		})
	}
}
