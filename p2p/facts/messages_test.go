package facts

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p/p2ptest"
	"github.com/synodkit/synod/p2p/protogen/gen"
	"github.com/synodkit/synod/p2p/table"
)

func samples() []table.Message {
	return []table.Message{
		&MsgBegin{At: Cursor{1, 2, 300}},
		&MsgGrant{Filter: []byte{7}, Facts: 2, Bytes: 100, Patience: 5},
		&MsgFacts{Facts: [][]byte{{1, 2}, {3}}, Urgency: Normal, Next: 9},
		&MsgSpent{}, &MsgDone{},
	}
}

func TestGolden(t *testing.T) {
	p2ptest.Golden(t, samples(),
		"0000000800"+"8183010219012c",
		"0000000801"+"84410702"+"186405",
		"0000000a02"+"8382420102"+"4103"+"0109",
		"0000000103", "0000000104")
}

func TestGenerated(t *testing.T) {
	files, err := gen.Files(Protocol(), gen.Config{Package: "facts", Unexported: true})
	require.NoError(t, errors.Join(err, gen.Check(".", files)))
}

func TestHostile(t *testing.T) { p2ptest.HostileSuite(t, Protocol(), samples()...) }

func FuzzMessages(f *testing.F) { p2ptest.FuzzMessages(f, Protocol(), samples()...) }

// Every message that a rule allows has room in its state.
func TestLargestMessagesFit(t *testing.T) {
	p := Protocol()
	p2ptest.Fits(t, p, &MsgBegin{At: Cursor{1 << 63, 1 << 63, 1 << 63}}, "Start")
	p2ptest.Fits(t, p, &MsgGrant{Filter: make([]byte, filterBytesMax), Facts: FactsMax, Bytes: BytesMax, Patience: 1000}, "Idle")
	p2ptest.Fits(t, p, &MsgFacts{Facts: [][]byte{make([]byte, FactBytesMax)}, Urgency: Bulk, Next: 1 << 63}, "Streaming")
	many := make([][]byte, messageFacts)
	for i := range many {
		many[i] = make([]byte, messageBytes/messageFacts)
	}
	p2ptest.Fits(t, p, &MsgFacts{Facts: many, Urgency: Bulk, Next: 1 << 63}, "Streaming")
}

// A list that claims more than a message may hold is refused before anything is allocated for it.
func TestClaimedLength(t *testing.T) {
	body := append([]byte{0x83, 0x99, 0xff, 0xff}, make([]byte, 1<<16)...)
	allocs := testing.AllocsPerRun(10, func() { require.ErrorContains(t, new(MsgFacts).ParseFrom(body), "65535 facts") })
	require.Less(t, allocs, 30.0)
}
