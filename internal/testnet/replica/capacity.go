package replica

import (
	"fmt"

	"github.com/synodkit/synod/internal/testnet/api"
)

// subscribersMin is the part of the default that spare places and checkpoints never displace.
const subscribersMin = 64

// capacity divides the connections of one port.
type capacity struct {
	subscribers int // as in api.Extra
	streams     int // connections for those, for their spare places and for checkpoints
	others      int // connections that no stream can take, so that payments and probes find one
}

// capacityOf returns the capacity of one of so many servers in a process with so many descriptors. If
// subscribers is 0, it takes as much of the default as fits, and never fails.
func capacityOf(subscribers, files, servers int) (capacity, error) {
	share := shareOf(files, servers)
	room := max(share/2, share-connsMax) // for streams
	if subscribers > room {
		return capacity{}, fmt.Errorf("--subscribers %d: want at most %d, or raise the limit on open files, which is %d", subscribers, room, files)
	}
	streams := api.StreamsMax(subscribers)
	if subscribers == 0 {
		subscribers = min(api.DefaultSubscribers, room)
		for subscribers > subscribersMin && api.StreamsMax(subscribers) > room {
			subscribers--
		}
		streams = min(api.StreamsMax(subscribers), room)
	}
	return capacity{subscribers: subscribers, streams: streams, others: min(connsMax, share-min(streams, room))}, nil
}
