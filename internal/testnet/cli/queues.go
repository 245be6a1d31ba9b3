package cli

import (
	"context"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	golog "github.com/ipfs/go-log/v2"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	"github.com/synodkit/synod/internal/logqueue"
)

// queueOutputs gives outputs of a command that serves their queues. Other commands wait for their reader,
// because their output is their result.
func queueOutputs(p *program, outputs ...io.Writer) {
	p.serves = true
	for _, w := range outputs {
		logqueue.For(w)
	}
}

// leaveQueues ends a command whose process goes on. One that does not serve only waits for its warnings,
// because a flush would drop the lines of a node that runs beside it.
func leaveQueues(ctx context.Context, p *program) {
	if !p.serves {
		_ = logqueue.Await(ctx, p.stderr) // a lost warning fails no command
		return
	}
	logqueue.Flush()
	logqueue.ReleaseLog()
}

// queued returns a writer to w's queue, or w if it has none. Ask w itself whether it is a terminal.
func queued(w io.Writer) io.Writer { return logqueue.Via(w) }

// queueScheme begins the URL of the sink that queues go-log's outputs. Its query lists them.
const queueScheme = "synod-queue"

// withQueues returns c with a queue before each output. go-log takes no writer, but the URL of a sink of zap.
func withQueues(c golog.Config) golog.Config {
	if strings.HasPrefix(c.URL, queueScheme+":") { // go-log has kept the configuration of an earlier command
		return c
	}
	_ = zap.RegisterSink(queueScheme, openQueues) // it fails only if that has been done
	outputs := url.Values{}
	if c.Stderr {
		outputs.Add("to", "stderr")
	}
	if c.Stdout {
		outputs.Add("to", "stdout")
	}
	if c.File != "" {
		// zap would take a relative path for a URL. If this fails, go-log says so.
		if path, err := filepath.Abs(c.File); err == nil {
			outputs.Add("to", path)
			c.File = ""
		}
	}
	if c.URL != "" {
		outputs.Add("to", c.URL)
	}
	c.Stderr = false
	c.Stdout = false
	c.URL = queueScheme + ":?" + outputs.Encode()
	return c
}

// openQueues opens the sink of a URL from withQueues.
func openQueues(u *url.URL) (zap.Sink, error) {
	var all []zapcore.WriteSyncer
	for _, name := range u.Query()["to"] {
		out, err := openQueue(name)
		if err != nil {
			return nil, err
		}
		all = append(all, zapcore.AddSync(out))
	}
	return lastingSink{zapcore.NewMultiWriteSyncer(all...)}, nil
}

// openQueue returns the queue of an output that zap knows by a name.
func openQueue(name string) (io.Writer, error) {
	switch name { // these share their queues with the command's own lines, which keeps the order
	case "stderr":
		return logqueue.For(os.Stderr), nil
	case "stdout":
		return logqueue.For(os.Stdout), nil
	}
	out, _, err := zap.Open(name)
	if err != nil {
		return nil, err
	}
	return logqueue.ForSink(out), nil
}

// lastingSink stays open as long as the process, like go-log's own outputs.
type lastingSink struct{ zapcore.WriteSyncer }

func (lastingSink) Close() error { return nil }
