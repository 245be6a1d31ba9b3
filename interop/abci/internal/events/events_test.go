package events

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	cometdb "github.com/cometbft/cometbft-db"
	v040 "github.com/cometbft/cometbft/abci/types"
	pb "github.com/cometbft/cometbft/api/cometbft/abci/v1"
	"github.com/cometbft/cometbft/libs/log"
	"github.com/cometbft/cometbft/libs/pubsub/query"
	"github.com/cometbft/cometbft/state/txindex/kv"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/store"
)

// result parses "type key=value key=value; type ...". The key "hidden" is not indexed.
func result(text string) *pb.ExecTxResult {
	r := new(pb.ExecTxResult)
	for event := range strings.SplitSeq(text, ";") {
		words := strings.Fields(event)
		e := pb.Event{Type: words[0]}
		for _, word := range words[1:] {
			key, value, _ := strings.Cut(word, "=")
			e.Attributes = append(e.Attributes, pb.EventAttribute{Key: key, Value: value, Index: key != "hidden"})
		}
		r.Events = append(r.Events, e)
	}
	return r
}

type testChain struct {
	Index
	blocks [][]*pb.ExecTxResult
}

func newChain() *testChain { return &testChain{Index: Index{store.NewMemory()}} }

func (c *testChain) add(t testing.TB, txs ...string) {
	var r pb.FinalizeBlockResponse
	for _, tx := range txs {
		r.TxResults = append(r.TxResults, result(tx))
	}
	c.blocks = append(c.blocks, r.TxResults)
	require.NoError(t, c.Add(t.Context(), int64(len(c.blocks)), &r))
}

func (c *testChain) request(t *testing.T, text string) Request {
	s, err := NewSearch(Txs, text)
	require.NoError(t, err)
	return Request{Search: s, Size: 1000, StepsMax: 1e6, Load: func(at Item) ([]pb.Event, error) {
		return c.blocks[at.Height-1][at.Position].Events, nil
	}}
}

// find also compares the index with a scan of all transactions.
func (c *testChain) find(t *testing.T, text string) []Item {
	r := c.request(t, text)
	var want []Item
	for i, txs := range c.blocks {
		for position, tx := range txs {
			if r.Accepts(int64(i+1), tx.Events) {
				want = append(want, Item{int64(i + 1), int64(position)})
			}
		}
	}
	got, total, err := c.Find(t.Context(), r)
	require.NoError(t, err)
	require.Equal(t, want, got, text)
	require.Len(t, got, total, text)
	return got
}

func sampleChain(t testing.TB) *testChain {
	c := newChain()
	c.add(t, "pay from=a to=b n=5; pay from=c to=d n=50; msg by=a")
	c.add(t, "pay from=a to=d n=7stake; pay from=a hidden=x; x.v1.Event at=2030-01-02")
	c.add(t, "pay from=a/1 to= n=100000000000000000000000001; tx height=1 memo="+strings.Repeat("9", 1<<20))
	return c
}

func TestQueries(t *testing.T) {
	c := sampleChain(t)
	for text, want := range map[string]string{
		"pay.from='a'": "12", "pay.from='a/1'": "3", "pay.to=''": "3", "pay.hidden='x'": "", "pay.hidden EXISTS": "",
		"pay.from='a' AND pay.to='d'": "2", "pay.to='d' AND msg.by='a'": "1", "pay.n>5 AND pay.n<50": "2",
		"pay.n=5": "1", "pay.n>100000000000000000000000000": "3", "pay.n>100000000000000000000000001": "", "tx.memo>1": "3",
		"x.v1.Event.at>DATE 2030-01-01": "2", "pay.from CONTAINS '/'": "3",
		"tx.height>=1 AND tx.height<=1 AND pay.from='a'": "1", "tx.height=2 AND tx.height>0": "2", "tx.height=1 AND tx.height=2": "",
		"pay.to EXISTS AND tx.height>1": "23", "pay.from CONTAINS 'a' AND tx.height<3": "12",
		"tx.height=1": "1", "tx.height='2'": "2", "tx.height=0": "", "tx.height<0": "", "tx.height=1.5": "", "tx.height>=1.5 AND tx.height<2.5": "2",
		"tx.height<99999999999999999999": "123", "tx.height>9223372036854775807": "", "tx.hash EXISTS": "123",
	} {
		var heights string
		for _, at := range c.find(t, text) {
			heights += fmt.Sprint(at.Height)
		}
		require.Equal(t, want, heights, text)
	}
	for text, cause := range map[string]string{
		"": "failed to parse", "a.b=c": "offset", "a.b=1 OR a.b=2": "joined by AND", strings.Repeat("x", 513): "513 bytes, limit is 512",
		"tx.hash='AB'": "64 hexadecimal", "tx.hash CONTAINS 'A'": "want tx.hash=", "tx.height='x'": "with a number",
		"tx.height='-1'": "with a number", "tx.height CONTAINS '1'": "with a number",
	} {
		_, err := NewSearch(Txs, text)
		require.ErrorContains(t, err, cause)
	}
}

func FuzzQuery(f *testing.F) {
	f.Add("pay.n>=1. AND tx.height='Inf' AND pay EXISTS AND a.b<TIME 2030-01-01T00:00:00Z")
	f.Add("pay.from='a' AND pay.n<7.5 AND tx.height>0")
	c := sampleChain(f)
	attributes := Attributes(c.blocks[0][0].Events)
	f.Fuzz(func(t *testing.T, text string) {
		if s, err := NewSearch(Txs, text); err == nil {
			c.find(t, text)
			want, _ := query.MustCompile(text).Matches(attributes)
			if !strings.Contains(text, "''") { // CometBFT equates a type with ''
				require.Equal(t, want, s.Matches(attributes))
			}
		}
	})
}

func TestSearchesAndPagesAgreeWithCometBFT(t *testing.T) {
	c, comet, pick := newChain(), kv.NewTxIndex(cometdb.NewMemDB()), rand.New(rand.NewPCG(1, 2)).IntN
	comet.SetLogger(log.NewNopLogger())
	event := func() string { return fmt.Sprintf("pay from=a%d to=b/%d n=%d", pick(3), pick(20), pick(30)) }
	for height := int64(1); height <= 40; height++ {
		txs := make([]string, pick(5))
		for i := range txs {
			txs[i] = event() + ";" + event()
			indexed := &v040.TxResult{Height: height, Index: uint32(i), Tx: fmt.Append(nil, height, i)}
			raw, err := result(txs[i]).Marshal()
			require.NoError(t, err)
			require.NoError(t, indexed.Result.Unmarshal(raw))
			require.NoError(t, comet.Index(indexed))
		}
		c.add(t, txs...)
	}
	matches := 0
	for range 300 {
		conditions := slices.DeleteFunc([]string{
			fmt.Sprintf("pay.from='a%d'", pick(3)), fmt.Sprintf("pay.to='b/%d'", pick(20)), "pay.to CONTAINS '/1'",
			fmt.Sprint("pay.n>", pick(15)), fmt.Sprint("pay.n<=", 15+pick(15)), fmt.Sprint("tx.height<", 20+pick(25)),
		}, func(string) bool { return pick(3) > 0 })
		text := strings.Join(append(conditions, fmt.Sprint("tx.height>=", 1+pick(15))), " AND ")
		r := c.request(t, text)
		r.Size, r.Descending = 1+pick(7), pick(2) == 0
		all := c.find(t, text)
		number := pick(max(len(all)-1, 0)/r.Size + 1)
		r.Skip = number * r.Size
		want, err := comet.Search(t.Context(), query.MustCompile(text))
		require.NoError(t, err)
		var wanted []Item
		for _, tx := range want {
			wanted = append(wanted, Item{tx.Height, int64(tx.Index)})
		}
		require.ElementsMatch(t, wanted, all, text)
		got, total, err := c.Find(t.Context(), r)
		require.NoError(t, err)
		if r.Descending {
			slices.Reverse(all)
		}
		require.Equal(t, all[r.Skip:min(r.Skip+r.Size, len(all))], got, text)
		matches += total
	}
	require.Greater(t, matches, 1000)
}

func TestWorkIsBoundedAndFollowsTheRarestTerm(t *testing.T) {
	c := newChain()
	for i := range 500 {
		c.add(t, fmt.Sprint("msg module=bank; pay to=", i))
	}
	for text, want := range map[string]error{
		"msg.module='bank' AND pay.to=400": nil, "pay.to=400 AND msg.module='bank'": nil, "pay.to>1 AND tx.height=400": nil,
		"msg.module='bank'": ErrTooBroad, "pay.to>498 AND tx.height>490": ErrTooBroad,
	} {
		r := c.request(t, text)
		r.StepsMax = 20
		page, _, err := c.Find(t.Context(), r)
		require.ErrorIs(t, err, want, text)
		require.Equal(t, want == nil, len(page) > 0, text)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, _, err := c.Find(ctx, c.request(t, "tx.height>0"))
	require.ErrorIs(t, err, context.Canceled)
}

// crashing accepts one batch.
type crashing struct {
	store.Store
	crashed bool
}

func (s *crashing) Apply(ctx context.Context, b *store.Batch, d store.Durability) (*store.Ticket, error) {
	if s.crashed {
		return nil, store.ErrFailed
	}
	s.crashed = true
	return s.Store.Apply(ctx, b, d)
}

func TestCrashAndDeletionLeaveNoEntries(t *testing.T) {
	c, ctx := sampleChain(t), t.Context()
	var large pb.FinalizeBlockResponse
	for i := range batchBytes / 32 {
		large.TxResults = append(large.TxResults, result(fmt.Sprint("pay to=", i)))
	}
	require.ErrorIs(t, Index{&crashing{Store: c.Store}}.Add(ctx, 4, &large), store.ErrFailed)
	head, err := c.Head()
	require.NoError(t, err)
	require.EqualValues(t, 3, head)
	require.NoError(t, c.Truncate(ctx, head))
	require.Len(t, c.find(t, "pay.to EXISTS"), 3)
	require.NoError(t, c.Delete(ctx, 0, 4))
	for e := range c.Store.Scan(nil, nil) {
		require.Equal(t, headKey, string(e.Key))
	}
}

func TestDamagedHeadAndOversizeBlockAreRefused(t *testing.T) {
	c := newChain()
	tooMany := &pb.FinalizeBlockResponse{TxResults: slices.Repeat([]*pb.ExecTxResult{{}}, TxsMax+1)}
	require.ErrorContains(t, c.Add(t.Context(), 1, tooMany), "65537 transactions")
	batch := new(store.Batch)
	batch.Put([]byte(headKey), make([]byte, 9))
	require.NoError(t, c.apply(t.Context(), batch))
	_, err := c.Head()
	require.ErrorContains(t, err, "has 9 bytes")
}
