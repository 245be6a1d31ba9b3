package cli

import (
	"errors"
	"log/slog"

	"github.com/synodkit/synod/internal/logqueue"
	"github.com/synodkit/synod/interop/abci/internal/provoked"
)

// reportTo returns the abci.Config.Report that logs warnings. It limits those that outsiders can cause at will,
// and gives each of the configured peers a limit of its own. The others follow the pace of blocks or of a timer.
func reportTo(log *slog.Logger, peers []string) func(error) {
	var limiter logqueue.Limiter
	return func(err error) {
		to := log
		if e, ok := errors.AsType[*provoked.Error](err); ok {
			to = slog.New(limiter.Handler(log.Handler(), string(e.Kind)+" "+logqueue.Configured(peers, e.Peer)))
		}
		to.Warn(err.Error())
	}
}
