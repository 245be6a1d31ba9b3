package gen_test

import (
	"math/big"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/p2p/protogen/gen"
	"github.com/synodkit/synod/p2p/protogen/gen/testdata/drawn"
	"github.com/synodkit/synod/p2p/table"
)

// listOf is a message with an item of the user's, and a list.
type listOf[T any] struct {
	_     struct{} `cbor:",toarray"`
	Coins []drawn.Coin
	List  []T
}

func (*listOf[T]) Tag() byte                           { return 0 }
func (m *listOf[T]) AppendTo(b []byte) ([]byte, error) { return table.AppendBody(b, m) }
func (m *listOf[T]) ParseFrom(b []byte) error          { return table.ParseBody(b, m) }

type (
	payment struct {
		chain.Point
		Amount uint64
	}
	wrappedPayment struct{ payment }
	sealedHeader   struct {
		*chain.Header
		Seal []byte
	}
	bigAmount struct {
		_ struct{} `cbor:",toarray"`
		big.Int
	}
	behindPointer struct {
		_ struct{} `cbor:",toarray"`
		*pair
	}
	seenPoint struct {
		chain.Point
		sync.Mutex `cbor:"-"`
		Seen       bool `cbor:"-"`
	}
	// ownPayment overrides the encoding that it would inherit.
	ownPayment[T any] struct {
		chain.Point
		Amount T
	}
	seenPoints  struct{ listOf[seenPoint] }
	ownPayments struct{ listOf[ownPayment[uint64]] }
)

func (p ownPayment[T]) AppendCBOR(b []byte) ([]byte, error) {
	body, err := chain.Marshal([]any{p.Point, p.Amount})
	return append(b, body...), err
}

func generateFor(m table.Message) (code string, err error) {
	files, err := gen.Files(&table.Protocol{
		Name: "one", Version: 1, Initial: "Open",
		States:   []table.State{{Name: "Open", Agency: table.Initiator, BytesMax: 1 << 20, Timeout: time.Second}, {Name: "Done"}},
		Messages: []table.MessageSpec{{Name: "One", From: []table.StateID{"Open"}, To: "Done", New: func() table.Message { return m }}},
	}, gen.Config{Package: "gen_test"})
	if err != nil {
		return "", err
	}
	return string(files[0].Data), nil
}

func TestGeneratorRefusesToDropField(t *testing.T) {
	for want, m := range map[string]table.Message{
		"field Amount of gen_test.payment":        new(listOf[payment]),
		"field Amount of gen_test.wrappedPayment": new(listOf[wrappedPayment]),
		"field Seal of gen_test.sealedHeader":     new(listOf[sealedHeader]),
		"field Int of gen_test.bigAmount":         new(listOf[bigAmount]),
		"field pair of gen_test.behindPointer":    new(listOf[behindPointer]),
	} {
		_, err := generateFor(m)
		require.ErrorContains(t, err, want)
	}
}

type (
	memo struct {
		_      struct{} `cbor:",toarray"`
		Amount uint64
		cached uint64
	}
	login struct {
		_        struct{} `cbor:",toarray"`
		Password string   `json:"-"`
	}
	tagged struct {
		_      struct{} `cbor:",toarray"`
		Sent   string   `cbor:"sent" json:"-"`
		Secret string   `cbor:"-" json:"-"`
		cached uint64   `cbor:"-"`
	}
	notedPoint struct {
		chain.Point
		note string
	}
	notedEnd struct {
		table.Empty
		note string
	}
	taggeds struct{ listOf[tagged] }
)

func (*notedEnd) Tag() byte { return 0 }

func TestGeneratorRefusesFieldThatIsNotTagged(t *testing.T) {
	for want, m := range map[string]table.Message{
		"field List[].cached of":   &listOf[memo]{List: []memo{{cached: 1}}},
		"field List[][].cached of": new(listOf[[]*memo]),
		"field List[].Password of": new(listOf[login]),
		"field List[].note of":     &listOf[notedPoint]{List: []notedPoint{{note: "lost"}}},
		"field note of":            &notedEnd{note: "lost"},
	} {
		_, err := generateFor(m)
		require.ErrorContains(t, err, want)
	}
	code, err := generateFor(&taggeds{listOf[tagged]{List: []tagged{{cached: 1}}}})
	require.NoError(t, err)
	require.Contains(t, code, ".Sent")
	require.NotContains(t, code, ".Secret")
}

// Such a message must keep its code, since reflection would send the coins in other bytes.
func TestGeneratorKeepsItemsThatDropNothing(t *testing.T) {
	for _, m := range []table.Message{new(seenPoints), new(ownPayments)} {
		code, err := generateFor(m)
		require.NoError(t, err)
		require.Contains(t, code, ".Coins[i].AppendCBOR(")
		require.Contains(t, code, ".List[i].AppendCBOR(")
	}
}
