package staking

import (
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/kvledger"
)

// graceBlocks is how many blocks a heartbeat has to arrive. Nodes send one only after a block, so
// time alone would count a pause of the chain against them.
const graceBlocks = 32

// checkHeartbeats refuses a Silence that correct validators would exceed.
func (p Params) checkHeartbeats(c *kvledger.Context) error {
	if interval := c.Heartbeat(); p.Silence > 0 && (interval == 0 || interval > p.Silence/2) {
		return refusef("staking: App.Heartbeat is %d, want from 1 to half of Params.Silence, which is %d", interval, p.Silence)
	}
	return nil
}

// watchSilence runs in every block, since an outage may begin and end within a period.
func (p Params) watchSilence(c *kvledger.Context, s schedule) schedule {
	now := c.Time.Unix()
	if c.Height%graceBlocks == 0 {
		s.Judged = s.Marked
		s.Marked = now
	}
	var silent, total uint64
	for _, seat := range c.Validators() {
		total += seat.Weight
		if p.isSilent(c, seat.Key, now) {
			silent += seat.Weight
		}
	}
	if 3*silent >= total {
		s.Outage = now
	}
	return s
}

func (p Params) jailSilent(c *kvledger.Context, s schedule) {
	if p.Silence == 0 || c.Time.Unix() < s.Outage+p.Silence { // the last nodes to return need time too
		return
	}
	for _, seat := range c.Validators() {
		if p.isSilent(c, seat.Key, s.Judged) {
			p.Jail(c, seat.Key)
		}
	}
}

func (p Params) isSilent(c *kvledger.Context, key sign.PublicKey, until int64) bool {
	return p.Silence > 0 && until-c.LastSeen(key).Unix() >= p.Silence
}
