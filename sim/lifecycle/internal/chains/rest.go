package chains

import (
	"context"
	"fmt"
)

// judgeEpisode judges the network after overlapping events. After one episode in three, some
// messages are lost first, and the clients pause, so that new transactions repair nothing.
func (w *network) judgeEpisode(ctx context.Context, episode int) error {
	r := w.Rand(fmt.Sprint("rest ", episode))
	if r.IntN(3) > 0 {
		return w.judge(ctx)
	}
	sender := pick(r, w.present()...)
	w.Logf(ctx, "the next messages of %s are lost, and the clients pause", sender.name)
	for _, m := range w.present() {
		if err := w.net.LoseNext(ctx, sender.Address(), m.Address()); err != nil {
			return err
		}
	}
	w.quiet = true
	defer func() { w.quiet = false }()
	return w.judge(ctx)
}
