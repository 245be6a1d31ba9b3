package tamper_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/algorand"
	"github.com/synodkit/synod/consensus/bullshark"
	"github.com/synodkit/synod/consensus/gasper"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/icc"
	"github.com/synodkit/synod/consensus/internal/tamper"
	"github.com/synodkit/synod/consensus/jolteon"
	"github.com/synodkit/synod/consensus/kraft"
	"github.com/synodkit/synod/consensus/modsmart"
	"github.com/synodkit/synod/consensus/mysticeti"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/consensus/smartbft"
	"github.com/synodkit/synod/consensus/snowman"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/consensus/zab"
	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

// protocols lacks GRANDPA, which needs a block producer and has a target in its own package.
func protocols() []host.Protocol {
	return []host.Protocol{
		algorand.Protocol(),
		bullshark.Protocol(),
		gasper.Protocol(),
		icc.Protocol(),
		jolteon.Protocol(),
		kraft.Protocol(),
		modsmart.Protocol(),
		mysticeti.Protocol(),
		raft.Protocol(),
		smartbft.Protocol(),
		snowman.Protocol(),
		tendermint.Protocol(),
		zab.Protocol(),
	}
}

func TestEditsReachTheReplicas(t *testing.T) {
	for _, p := range protocols() {
		name, _ := p.Describe()
		t.Run(name, func(t *testing.T) {
			result, err := tamper.Run(p, tamper.Edit{Message: 3})
			require.NoError(t, err)
			require.Equal(t, tamper.Result{Edited: true}, result, "the edit changes nothing")

			result, err = tamper.Run(p, tamper.Edit{Bytes: []byte("nonsense"), Shift: 100})
			require.NoError(t, err)
			require.Equal(t, tamper.Result{Edited: true, Blamed: true}, result)
		})
	}
}

func FuzzReplicas(f *testing.F) {
	all := protocols()
	for protocol := range uint8(len(all)) {
		for i := range uint8(4) {
			f.Add(protocol, i, 3*i, uint16(12+7*i), []byte{0xff}, int8(0))
		}
	}
	f.Fuzz(func(t *testing.T, protocol, sender, message uint8, offset uint16, raw []byte, shift int8) {
		edit := tamper.Edit{Sender: sender, Message: message % 32, Offset: offset, Bytes: raw, Shift: shift}
		_, err := tamper.Run(all[int(protocol)%len(all)], edit)
		require.NoError(t, err)
	})
}
