package logsink

import (
	"bytes"
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"
)

type leveler interface{ Level() slog.Level }

type embedsLevel struct{ leveled }

type unrelatedLevel struct{}

func (unrelatedLevel) Level() string { return "high" }

func levelIn[E any](e E) slog.Level { return levelFunc[E](newRenderer[E]())(e) }

func TestLevelMethodIsFoundForEveryKindOfType(t *testing.T) {
	require.Equal(t, slog.LevelDebug, levelIn(leveled{}))
	require.Equal(t, slog.LevelDebug, levelIn(&leveled{}))
	require.Equal(t, slog.LevelDebug, levelIn(embedsLevel{}))
	require.Equal(t, slog.LevelDebug, levelIn[leveler](leveled{}))
	require.Equal(t, slog.LevelDebug, levelIn[any](leveled{}))
	require.Equal(t, slog.LevelInfo, levelIn(unrelatedLevel{}))
}

func TestAnEventBelowTheLevelAllocatesNothing(t *testing.T) {
	tracer, ctx := To[leveled](text(new(bytes.Buffer), slog.LevelInfo), "c"), t.Context()
	require.Zero(t, testing.AllocsPerRun(100, func() { tracer.Emit(ctx, leveled{N: 1000}) }))
}
