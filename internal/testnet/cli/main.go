package cli

import (
	"context"
	"io"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/orderly"
	"github.com/synodkit/synod/internal/testnet/app"
)

// repeatPause is how long further signals count as the first. timeout(1) sends each one twice.
const repeatPause = 200 * time.Millisecond

// Main runs the command in os.Args and exits. SIGINT, SIGTERM, SIGHUP and a closed output end the
// command in order. A second SIGINT or SIGTERM ends the process at once.
func Main(a *app.App) {
	p := &program{app: a}
	orderly.Main(orderly.Command{
		Run: func(ctx context.Context, stdout, stderr io.Writer) error {
			p.stdout = stdout
			p.stderr = stderr
			return p.run(ctx, os.Args[1:])
		},
		Report:    func(err error) int { return Report(a.Name, err, os.Stderr) },
		Signalled: p.exitOnSecondSignal,
	})
}

func (p *program) exitOnSecondSignal() {
	_ = env.Sleep(context.Background(), repeatPause) // cannot fail: the context never ends
	again, _ := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	<-again.Done()
	if dir := p.temporary.Load(); dir != nil {
		_ = os.RemoveAll(*dir) // it holds keys; nodes that still write may leave other files
	}
	os.Exit(1) // without a message, because a blocked output may be why the command did not end
}
