package libp2p

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p"
)

// Peers are listed oldest first. Upper-case ones are useful, and those from x on have just come.
func TestLeastWanted(t *testing.T) {
	for peers, want := range map[string]p2p.PeerID{"AbcD": "b", "ABCD": "D", "ABCx": "C", "ABxY": "B", "Axyz": "x", "x": "x", "ABCDEFGHIJxYYYYYYYYY": "J"} {
		var links []*link
		useful := map[p2p.PeerID]bool{}
		for i, name := range peers {
			l := &link{peer: p2p.PeerID(name), opened: time.Now().Add(time.Duration(i+1) * time.Minute)}
			if name|' ' < 'x' {
				l.opened = l.opened.Add(-time.Hour)
			}
			if name < 'a' {
				useful[l.peer] = false
			}
			links = append(links, l)
		}
		require.Equal(t, want, leastWanted(links, useful).peer, peers)
	}
}
