package trial

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSubjectsTakeTurnsUnlessNamed(t *testing.T) {
	var subjects []Subject
	for i := range 10 {
		subjects = append(subjects, Subject{Name: fmt.Sprint("a/", i), TakesTurns: i > 0, Run: func(context.Context, *Trial) error { return nil }})
	}
	for args, want := range map[string]string{"": "PASS: 4 runs", "--long --seeds 1": "PASS: 10 runs", "--subject a": "PASS: 10 runs"} {
		var out strings.Builder
		require.NoError(t, Command(t.Context(), "", subjects, strings.Fields(args), &out))
		require.Contains(t, out.String(), want)
	}
}

func TestASecondSimulationGivesTheVerdict(t *testing.T) {
	r := Subject{Run: func(_ context.Context, first *Trial) error {
		first.Reach("reached")
		first.Then(func(_ context.Context, second *Trial) error {
			second.Expect("reached")
			second.Expect("missed")
			return io.EOF
		})
		return nil
	}}.Try(Plan{}, io.Discard)
	require.ErrorIs(t, r.Err, io.EOF)
	require.Equal(t, map[string]int{"reached": 1, "missed": 0}, r.Paths)
}
