package transport

import (
	"slices"
	"testing"
	"time"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/stm"
)

func byzantineLog(c *Config) {
	logOnly(c)
	byzantine(c)
}

// show gives one node a state of an author, as if that had sent it to no other.
func (w *world) show(to, author int, sequence uint64, neighbours ...int) {
	s := &linkState{member: idOf(author), sequence: sequence}
	for _, i := range neighbours {
		s.neighbours = append(s.neighbours, idOf(i))
	}
	var err error
	s.signature, err = w.nodes[author].direct.sign(w.ctx, "links", s.content())
	must(err)
	must(w.nodes[to].direct.learn(w.ctx, s))
}

func TestRefreshedLinksAreNotFlooded(t *testing.T) {
	const nodes = 14
	halves := func(i, j int) bool { return i%2 != j%2 }
	for _, linked := range []func(i, j int) bool{nil, halves} {
		simulate(t, plan{nodes: nodes, linked: linked, tune: byzantineLog}, func(w *world) {
			cost := func() int {
				before := w.net.TotalBytesSent()
				w.sleep(4 * time.Second)
				return int(w.net.TotalBytesSent() - before)
			}
			w.sleep(refreshEvery - 8*time.Second)
			keepAlives := cost()
			state, _ := w.nodes[0].direct.states.Load(w.ctx).Get(idOf(0))
			copies := float64(cost()-keepAlives) / float64(nodes*(nodes-1)*len(state.encode()))
			w.check(copies >= 1 && copies < 2.5, "%.1f copies of each state per node", copies)
		})
	}
}

// Node 0 shows 1 and 2 different lists, which they do not pass on to each other.
func TestAnAuthorShowsDifferentLinks(t *testing.T) {
	links := [][2]int{{0, 1}, {0, 2}, {0, 3}, {1, 2}, {2, 4}}
	linked := func(i, j int) bool { return slices.Contains(links, [2]int{i, j}) }
	simulate(t, plan{nodes: 5, linked: linked, tune: byzantineLog}, func(w *world) {
		for i := 1; i <= 3; i++ {
			must(w.net.Clog(w.ctx, peerOf(0), peerOf(i)))
		}
		w.sleep((missedMax + 2) * probeEvery)
		w.show(1, 0, 100, 2, 3)
		w.show(2, 0, 101, 1, 3)
		w.sleep(time.Second)
		w.tell(w.nodes[1], 4, "past it")
		w.within(2*latency, w.nodes[4:], hasMessage(1, "past it"))

		w.do(func(tx *stm.Tx) { // the worst that different lists could lead to
			for from, hop := range []int{2, 1} {
				circle := &routeTable{map[consensus.ID]consensus.ID{}, map[consensus.ID][]consensus.ID{}}
				circle.add(idOf(3), idOf(hop))
				w.nodes[from+1].direct.routes.Set(tx, circle)
			}
		})
		const size = 10_000
		before := w.net.TotalBytesSent()
		w.tell(w.nodes[1], 3, string(noise(1, size)))
		w.sleep(4 * hopsMax * latency)
		hops := (w.net.TotalBytesSent() - before) / size
		w.check(hops >= hopsMax && hops <= hopsMax+3, "the envelope has made %d hops", hops)
		w.blamed()
	})
}

func TestLinksReachAMemberThatTheAuthorListsInVain(t *testing.T) {
	simulate(t, plan{nodes: 3, linked: line, tune: logOnly}, func(w *world) {
		must(w.net.Clog(w.ctx, peerOf(0), peerOf(1)))
		w.show(1, 0, 100, 1, 2)
		w.within(latency, w.nodes[2:], func(tx *stm.Tx, f *fake) bool {
			s, _ := f.direct.states.Get(tx).Get(idOf(0))
			return s.sequence == 100
		})
	})
}

// Only node 2 has the last state from before a restart of node 0.
func TestARestartedAuthorSupersedesAStateThatItsNeighboursMissed(t *testing.T) {
	simulate(t, plan{nodes: 3, linked: line, tune: logOnly}, func(w *world) {
		w.show(2, 0, 100, 1, 2)
		w.show(1, 0, 50, 1)
		w.within(time.Second, w.nodes, func(tx *stm.Tx, f *fake) bool {
			s, _ := f.direct.states.Get(tx).Get(idOf(0))
			return s.sequence > 100
		})
	})
}
