package service

import (
	"testing"

	"github.com/synodkit/synod/consensus/tendermint"
)

func TestByzantineServiceRefusesAClientThatHasNotChosenWhomToTrust(t *testing.T) {
	simulate(t, 1, tendermint.Protocol(), func(w *world) {
		peers := addressesOf(w.cluster()...)
		undecided, _ := w.dial(WriteAccess, ClientConfig{Peers: peers})
		for _, err := range []error{
			second(undecided.Propose(w.ctx, increment{Name: "n"})),
			second(undecided.ProposeOnce(w.ctx, "key", increment{Name: "n"})),
			second(countQuery.Ask(w.ctx, undecided, threshold{Name: "n"})),
		} {
			refuses(w.Assertions, err, ErrInvalid, "set Pinned and list only members that you run")
			w.NotErrorIs(err, ErrUncertain)
		}
		w.NoError(second(undecided.FetchStatus(w.ctx)))

		for i, c := range []ClientConfig{{Peers: peers, Pinned: true}, {Peers: peers, Quorum: true}} {
			client, _ := w.dial(WriteAccess, c)
			w.Equal(i+1, w.add(client, 1))
		}
	})
}
