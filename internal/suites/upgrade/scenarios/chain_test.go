//go:build wide

package scenarios

import (
	"errors"
	"strings"
	"testing"
	"time"
)

func TestValidatorThatRanAloneResumesAlone(t *testing.T) {
	simulate(t, func(w *world) {
		n := w.newChain(3, 0)[0]
		n.config.Dial = []string{"node1", "node2"}
		w.NoError(n.start())
		n.reach(5)
		n.stop()
		w.sleep(time.Hour)
		w.NoError(n.start())
		n.reach(8)
	})
}

func TestValidatorWithoutPeersBeginsAnOldGenesis(t *testing.T) {
	simulate(t, func(w *world) {
		n := w.newChain(3, 0)[0]
		w.sleep(time.Hour)
		w.NoError(n.start())
		n.reach(2)
	})
}

func TestValidatorOfASharedChainWaitsForASecondClock(t *testing.T) {
	simulate(t, func(w *world) {
		nodes := w.newChain(2, 0)
		first, second := nodes[0], nodes[1]
		second.config.Dial = []string{first.name}
		w.NoError(errors.Join(first.start(), second.start()))
		first.reach(6)
		first.stop()
		second.stop()
		w.sleep(time.Hour)
		w.NoError(first.start())
		w.sleep(time.Minute)
		w.Zero(query(w, first.Forged))
		w.NoError(second.start())
		first.reach(first.height() + 2)
	})
}

func TestPostdatedTransactionsStayInAPoolWithRoom(t *testing.T) {
	simulate(t, func(w *world) {
		n := w.newChain(1, 0)[0]
		n.config.Mempool.CountMax = 32
		w.NoError(n.start())
		n.submit("later", 20)
		n.reach(laterSlot + 2)
		w.Equal(20, strings.Count(query(w, n.Selection).State, "later"))
	})
}

func TestPostdatedTransactionsLeaveAFullPool(t *testing.T) {
	simulate(t, func(w *world) {
		n := w.newChain(1, 0)[0]
		n.config.Mempool.CountMax = 32
		w.NoError(n.start())
		n.submit("later", 32)
		n.reach(60)
		n.submit("now", 1)
		n.reach(63)
		w.Contains(query(w, n.Selection).State, "now0")
	})
}
