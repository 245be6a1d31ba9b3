package node

import (
	"fmt"
	"slices"
	"time"

	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/stm"
)

// checkDelay explains a loss of finality if enough validators are connected, but too few within a slot's
// delay. It applies where blocks follow the slots, since those cannot grow as timeouts do.
func (d *diagnoser) checkDelay(tx *stm.Tx) health.Condition {
	if !d.cfg.Engine.ExternalFinality {
		return health.Condition{}
	}
	epoch, slot := d.view.validators.Get(tx), d.cfg.Genesis.SlotLength
	near, far := d.view.ownWeight(tx), uint64(0)
	var delays []time.Duration
	for _, peer := range d.follower.Peers(tx) {
		key, _ := d.members.keyOf(tx, peer)
		if rtt, _ := d.follower.RTT(tx, peer); rtt/2 < slot {
			near += epoch.WeightOf(key)
		} else if weight := epoch.WeightOf(key); weight > 0 {
			far, delays = far+weight, append(delays, rtt/2)
		}
	}
	if most := epoch.Total() - (epoch.Total()+2)/3; near > most || near+far <= most {
		return health.Condition{}
	}
	return health.Condition{
		Kind: health.NoQuorum,
		Cause: fmt.Sprintf("no finality at height %d: messages to %d validators take %v or more, and finality needs them well within a slot of %v",
			d.view.progress(tx).BlockNo+1, len(delays), slices.Min(delays).Round(time.Millisecond), slot),
		Remedy: "relieve or repair the links, and finality returns by itself; a network that is always this slow needs a genesis with longer slots",
	}
}
