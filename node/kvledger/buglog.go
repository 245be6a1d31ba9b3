package kvledger

import (
	"cmp"
	"log/slog"
	"sync"

	"github.com/synodkit/synod/chain"
)

const bugLogPause = 60 // seconds of block time

// bugLog reports the failures that show a bug in the application. Any sender may be able to repeat
// one, so it pauses after each line, and the next line counts what was left out.
type bugLog struct {
	logger *slog.Logger

	mu         sync.Mutex
	resumeAt   int64
	suppressed uint64
	leftBehind uint32 // the last version whose tables were reported
	noPeriod   bool   // the lack of a trust period was reported
}

func (l *bugLog) report(block head, tx chain.Hash, cause error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if block.Time < l.resumeAt {
		l.suppressed++
		return
	}
	cmp.Or(l.logger, slog.Default()).Error("the application has a bug",
		"height", uint64(block.Height), "tx", tx.String(), "suppressed", l.suppressed, "cause", withStack(cause).Error())
	l.resumeAt = block.Time + bugLogPause
	l.suppressed = 0
}

// reportLeftBehind logs the tables whose entries the first block of a version makes unreachable. It does
// so once, although a node may execute that block in several rounds.
func (l *bugLog) reportLeftBehind(block head, tables []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(tables) == 0 || l.leftBehind == block.Version {
		return
	}
	l.leftBehind = block.Version
	cmp.Or(l.logger, slog.Default()).Error("the upgrade leaves entries in tables that App.Tables no longer lists; "+
		"they stay in the state, where a later App.Migrate can move or delete them",
		"height", uint64(block.Height), "version", block.Version, "tables", tables)
}

// reportNoTrustPeriod logs once that a chain without a trust period has changed its validators.
func (l *bugLog) reportNoTrustPeriod(block head) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.noPeriod {
		return
	}
	l.noPeriod = true
	cmp.Or(l.logger, slog.Default()).Warn("the validators have changed, and App.TrustPeriod is not set, "+
		"so former validators can mislead any node without --trust-period; "+
		"set it below the unbonding period, or to light.Forever, which changes no block",
		"height", uint64(block.Height))
}

// explain logs the text of an ordinary error, which a receipt cannot hold because nodes might differ in it.
func (l *bugLog) explain(block head, tx chain.Hash, cause error) {
	cmp.Or(l.logger, slog.Default()).Debug("a transaction has failed; return a Refusal to tell its sender why",
		"height", uint64(block.Height), "tx", tx.String(), "cause", cause)
}
