package logsink_test

import (
	"context"
	"fmt"
	"log/slog"

	golog "github.com/ipfs/go-log/v2"

	"github.com/synodkit/synod/trace/logsink"
)

// With go-log, the attribute "logger" names the subsystem, whose level GOLOG_LOG_LEVEL or SetLogLevel sets.
func ExampleTo_goLog() {
	handler := golog.SlogHandler().WithAttrs([]slog.Attr{slog.String("logger", "myapp/sync")})
	lost := logsink.To[PeerLost](handler, "sync")

	ctx := context.Background()
	for _, level := range []string{"warn", "error"} {
		if err := golog.SetLogLevel("myapp/sync", level); err != nil {
			panic(err)
		}
		fmt.Println(level, handler.Enabled(ctx, PeerLost{}.Level()))
	}
	lost.Emit(ctx, PeerLost{}) // a warning, so it is dropped now
	// Output:
	// warn true
	// error false
}
