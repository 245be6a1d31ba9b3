package golden

import (
	"github.com/synodkit/synod/consensus/algorand"
	"github.com/synodkit/synod/consensus/bullshark"
	"github.com/synodkit/synod/consensus/gasper"
	"github.com/synodkit/synod/consensus/grandpa"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/icc"
	"github.com/synodkit/synod/consensus/jolteon"
	"github.com/synodkit/synod/consensus/kraft"
	"github.com/synodkit/synod/consensus/modsmart"
	"github.com/synodkit/synod/consensus/mysticeti"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/consensus/smartbft"
	"github.com/synodkit/synod/consensus/snowman"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/consensus/zab"
)

// protocols returns the protocols of the host by the names of their files.
func protocols() map[string]host.Protocol {
	all := map[string]host.Protocol{"raft-fixed": raft.FixedProtocol()}
	for _, p := range []host.Protocol{
		raft.Protocol(), zab.Protocol(), kraft.Protocol(),
		tendermint.Protocol(), modsmart.Protocol(), modsmart.CrashProtocol(), smartbft.Protocol(),
		jolteon.Protocol(), jolteon.BroadcastVotes.Protocol(), jolteon.LeaderVotes.Protocol(),
		algorand.Protocol(), icc.Protocol(), snowman.Protocol(),
		gasper.Protocol(), grandpa.Protocol(), mysticeti.Protocol(), bullshark.Protocol(),
	} {
		name, _ := p.Describe()
		all[name] = p
	}
	return all
}
