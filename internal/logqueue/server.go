package logqueue

import (
	"context"
	"log"
	"log/slog"
	"strings"

	"github.com/synodkit/synod/env"
)

// ServerLog returns a limited ErrorLog for an http.Server. It writes to the default of log/slog.
func ServerLog() *log.Logger { return log.New(new(serverLog), "", 0) }

type serverLog struct{ limiter Limiter }

// Write takes one line of net/http.
func (s *serverLog) Write(line []byte) (int, error) {
	ctx := context.Background()
	h := slog.Default().Handler()
	if !h.Enabled(ctx, slog.LevelError) {
		return len(line), nil
	}
	text := strings.TrimSuffix(string(line), "\n")
	record := slog.NewRecord(env.Now(ctx), slog.LevelError, text, 0)
	return len(line), s.limiter.Handler(h, serverLineKind(text)).Handle(ctx, record)
}

// serverLineKind keeps failed handshakes from hiding "too many open files" or a handler's panic.
// net/http tells its lines apart only by their words.
func serverLineKind(text string) string {
	for _, start := range []string{"http: TLS handshake error", "http: Accept error", "http: panic"} {
		if strings.HasPrefix(text, start) {
			return start
		}
	}
	return ""
}
