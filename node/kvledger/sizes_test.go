package kvledger_test

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/store"
)

// noteOfSize returns a text whose encoding has that size, which must exceed 64 KiB.
func noteOfSize(size int) string { return strings.Repeat("x", size-5) }

// signOfSize returns a transaction of that size. The nonce must be below 24, and the size above 1,000.
func (b bare) signOfSize(nonce uint64, size int) []byte {
	overhead := len(b.sign(0, 0, 0, work(1000))) - 1000
	return b.sign(0, nonce, 0, work(size-overhead))
}

// Where a block is full decides which blocks are valid, so the room that it keeps must not change.
func TestBlockKeepsRoomForTheLargestReceipt(t *testing.T) {
	const (
		largest      = 15 // transactions of the largest size
		emptyReceipt = 4
		kept         = 64 + kvledger.EventBytesMax + 256 + 32
		room         = chain.BodyBytesMax - kept - largest*kvledger.TxBytesMax - (largest+1)*(5+emptyReceipt)
	)
	app := bank(nil)
	app.Execute = func(*kvledger.Context, op) error { return nil }
	b := openBare(app, funded(1), store.NewMemory())
	var raws [][]byte
	for nonce := range uint64(largest) {
		raws = append(raws, b.signOfSize(nonce, kvledger.TxBytesMax))
	}
	require.Len(t, raws[0], kvledger.TxBytesMax)
	raws = append(raws, b.signOfSize(largest, room+1), b.signOfSize(largest, room))

	included := must(b.Ledger.Transactions(b.propose(b.Initial, 1, raws...)))
	require.Equal(t, largest+1, len(included))
	require.Equal(t, room, len(included[largest]))
}

func TestLargestKeyAndValueCanBeStoredAndQueried(t *testing.T) {
	b := openBare(bank(nil), funded(1), store.NewMemory())
	queries := b.app.Spec(notes)
	for excess, fits := range map[int]bool{0: true, 1: false} {
		name := strings.Repeat("x", kvledger.KeyBytesMax-2+excess)
		require.Equal(t, fits, b.Initial.View(noting(name)) == nil)
		_, _, err := queries.Query(b.Initial, "notes/"+name)
		require.Equal(t, fits, err == nil)
		err = b.Initial.View(func(c *kvledger.Context) error {
			notes.Set(c, "", noteOfSize(kvledger.ValueBytesMax+excess))
			return nil
		})
		require.Equal(t, fits, err == nil)
	}
}

func TestListingEndsAtExactlyOneMiB(t *testing.T) {
	for lacking, end := range map[int]string{0: `"next":"notes:e"}`, 1: `{"key":"e","value":"e"}]}`} {
		app := bank(nil)
		app.Init = func(c *kvledger.Context, _ kvledger.Genesis) error {
			notes.Set(c, "a", noteOfSize(1<<18-lacking))
			for _, name := range []string{"b", "c", "d"} {
				notes.Set(c, name, noteOfSize(1<<18))
			}
			return noting("e")(c)
		}
		page, _, err := app.Spec(notes).Query(openBare(app, funded(1), store.NewMemory()).Initial, "notes")
		require.NoError(t, err)
		require.Equal(t, end, page[len(page)-len(end):])
	}
}

func TestProofMayHaveExactlyItsLimit(t *testing.T) {
	const large = 33 // values, which leave room for about half of another
	lastSize := 100_000
	setLast := func(c *kvledger.Context) error {
		notes.Set(c, "last", noteOfSize(lastSize))
		return nil
	}
	app := bank(scripts{"": setLast})
	app.Init = func(c *kvledger.Context, _ kvledger.Genesis) error {
		for i := range large {
			notes.Set(c, string(rune('A'+i)), noteOfSize(250_000))
		}
		return nil
	}
	b := openBare(app, kvledger.Genesis{}, store.NewMemory())
	prove := func(slot chain.Slot) ([]byte, error) {
		s := must(b.Ledger.Apply(b.Initial, b.propose(b.Initial, slot, b.sign(0, 0, 0, run("")))))
		return s.Prove(func(c *kvledger.Context) error {
			keysOf(notes.All(c))
			return nil
		})
	}
	lastSize += kvledger.ProofBytesMax - len(must(prove(1)))
	require.Equal(t, kvledger.ProofBytesMax, len(must(prove(2))))
	lastSize++
	_, err := prove(3)
	require.ErrorContains(t, err, "8388609 bytes, limit is 8388608")
}

func TestDataBecomesAnExportOnlyIfTheGenesisCannotHoldIt(t *testing.T) {
	app := bank(nil)
	setup := spec.Setup{Genesis: nodetest.Genesis(time.Unix(1e9, 0), 1)}
	overhead := len(app.Genesis(kvledger.Genesis{Data: make([]byte, 100_000)})) - 100_000
	for excess, exported := range map[int]bool{0: false, 1: true} {
		var export bytes.Buffer
		data := make([]byte, chain.LedgerBytesMax-overhead+excess)
		content := must(app.Spec().GenesisWithData(t.Context(), setup, data, &export))
		require.Equal(t, exported, export.Len() > 0)
		require.Equal(t, exported, len(content) < chain.LedgerBytesMax)
	}
}

// stars has a short encoding and a long text.
type stars uint16

func (s stars) MarshalText() ([]byte, error) { return bytes.Repeat([]byte("*"), int(s)), nil }

func (s *stars) UnmarshalText(text []byte) error {
	*s = stars(len(text))
	return nil
}

func TestDescriptionHasSixteenCharactersForEachByte(t *testing.T) {
	type rating struct{ Stars stars }
	for _, c := range []struct {
		rules  uint32
		excess stars
		shown  bool
	}{{1, 0, true}, {1, 1, false}, {0, 1, false}} {
		app := idle[rating](c.rules)
		signed := func(n stars) []byte { return must(app.Sign(kvledger.Envelope{Key: key(0)}, rating{n})) }
		limit := stars(16 * len(signed(1000)))
		_, shown := must(app.Spec().Wallet.Describe(signed(limit + c.excess))).Args["stars"]
		require.Equal(t, c.shown, shown, "%+v", c)
	}
}
