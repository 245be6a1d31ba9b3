package cli

import (
	"errors"
	"io"
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestErrorsAreLoggedAsText(t *testing.T) {
	var texts []string
	inner := slog.NewTextHandler(io.Discard, &slog.HandlerOptions{ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == "err" && a.Value.Kind() == slog.KindString {
			texts = append(texts, a.Value.String())
		}
		return a
	}})
	slog.New(errorTexts{inner}).With("err", errors.New("a")).WithGroup("g").Info("", "err", errors.New("b"), slog.Group("h", "err", errors.New("c")))
	require.Equal(t, []string{"a", "b", "c"}, texts)
}
