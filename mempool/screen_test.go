package mempool_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/mempool"
)

// needyWords takes a word such as "b<a" only after the word "a". Its disk fails on the word "unreadable".
type needyWords struct {
	mempool.Ledger[[]string, string]
}

func (needyWords) Check(state []string, word string) ([]string, error) {
	if word == "unreadable" {
		return nil, ledger.ErrLocal
	}
	if _, needed, found := strings.Cut(word, "<"); found && !slices.Contains(state, needed) {
		return nil, fmt.Errorf("%q is missing", needed)
	}
	return slices.Concat(state, []string{word}), nil
}

// screened is the result of Screen, as words.
type screened struct {
	kept, rejected, lastPassed string
	trials                     int
	err                        error
}

var errNotInABlock = errors.New("refused by Apply")

// screenWords screens some words. Apply refuses the word "bad", and the blocks for which refuses is true.
func screenWords(t *testing.T, text string, refuses func(block []string) bool) (s screened) {
	var entries []mempool.Entry[string]
	names := map[chain.Hash]string{}
	for word := range strings.FieldsSeq(text) {
		entries = append(entries, mempool.Entry[string]{ID: chain.HashOf([]byte(word)), X: word})
		names[chain.HashOf([]byte(word))] = word
	}
	wordsOf := func(entries []mempool.Entry[string]) (words []string) {
		for _, e := range entries {
			words = append(words, e.X)
		}
		return words
	}
	kept, rejected, err := mempool.Screen(needyWords{}, nil, entries, func(trial []mempool.Entry[string]) error {
		s.trials++
		block := wordsOf(trial)
		switch {
		case slices.Equal(block, []string{"unlucky"}):
			return fmt.Errorf("reading: %w", ledger.ErrLocal)
		case slices.Contains(block, "bad"), refuses != nil && refuses(block):
			return errNotInABlock
		}
		s.lastPassed = strings.Join(block, " ")
		return nil
	})
	for _, r := range rejected {
		require.ErrorIs(t, r.Err, errNotInABlock)
		s.rejected += names[r.ID]
	}
	s.kept, s.err = strings.Join(wordsOf(kept), " "), err
	return s
}

func TestScreenTriesAValidBlockOnce(t *testing.T) {
	require.Equal(t, screened{kept: "a b<a", lastPassed: "a b<a", trials: 1}, screenWords(t, "a b<a", nil))
}

func TestScreenBlamesOnlyWhatIsRefusedAlone(t *testing.T) {
	for name, c := range map[string]struct {
		words          string
		refuses        func([]string) bool
		kept, rejected string
	}{
		"dependants":          {"a bad b<a c<bad d", nil, "a b<a d", "bad"},
		"nothing is left":     {"bad c<bad", nil, "", "bad"},
		"a limit":             {"a b c d e", func(b []string) bool { return len(b) > 3 }, "a b c", ""},
		"a rival":             {"a b c", func(b []string) bool { return slices.Contains(b, "a") && slices.Contains(b, "b") }, "a c", ""},
		"no block is empty":   {"bad a", func(b []string) bool { return len(b) == 0 }, "a", ""},
		"only one is refused": {"bad", nil, "", "bad"},
	} {
		s := screenWords(t, c.words, c.refuses)
		require.Equal(t, screened{kept: c.kept, rejected: c.rejected, lastPassed: c.kept, trials: s.trials}, s, name)
	}
}

func TestScreenChangesNothingIfNoTrialPasses(t *testing.T) {
	many := strings.TrimSpace(strings.Repeat("a bad ", 500))
	s := screenWords(t, many, func([]string) bool { return true })
	require.Equal(t, screened{kept: many, trials: 66}, s)
}

func TestScreenBlamesNothingAfterALocalFailure(t *testing.T) {
	for _, words := range []string{"unlucky", "bad unlucky a", "bad unreadable a"} {
		s := screenWords(t, words, nil)
		require.ErrorIs(t, s.err, ledger.ErrLocal, words)
		require.Empty(t, s.kept+s.rejected, words)
	}
}
