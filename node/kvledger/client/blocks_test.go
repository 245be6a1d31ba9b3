package client_test

import (
	"bufio"
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/durable"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/client"
)

// indexerVariable makes a process of the test binary an indexer of the node at that URL.
const indexerVariable = "SYNOD_TEST_INDEXER"

// runIndexer keeps one line of events per block in a file, and prints each step.
func runIndexer(url, file string) error {
	index, _ := os.ReadFile(file)
	next := chain.BlockNo(strings.Count(string(index), "\n") + 1)
	for b, err := range must(client.New(url)).Blocks(context.Background(), next) {
		if err != nil {
			return err
		}
		events := b.Events
		for _, x := range b.Transactions {
			events = append(events, x.Receipt.Events...)
		}
		for _, e := range events {
			index = fmt.Appendf(index, "%s=%s ", e.Kind, e.Values[0])
			fmt.Println("read")
		}
		index = append(index, '\n')
		if err := durable.Replace(file, index, 0o600); err != nil {
			return err
		}
		fmt.Println("stored")
	}
	return nil
}

// killIndexer starts one, and kills it after some steps.
func killIndexer(t *testing.T, url, file string, steps int) {
	indexer := exec.CommandContext(t.Context(), os.Args[0], file)
	indexer.Env = append(os.Environ(), indexerVariable+"="+url)
	indexer.Stderr = os.Stderr
	lines := bufio.NewScanner(must(indexer.StdoutPipe()))
	require.NoError(t, indexer.Start())
	for range steps {
		require.True(t, lines.Scan(), "the indexer has ended")
	}
	require.NoError(t, indexer.Process.Kill())
	require.Error(t, indexer.Wait())
}

func TestIndexerKilledAtRandomSeesEachEventOnce(t *testing.T) {
	const senders, rounds = 4, 10
	s := serve(t, giftApp(), "leaderschedule", home.Tuning{Depth: 3})
	c := s.client(nil)
	var traffic sync.WaitGroup
	for i := range byte(senders + 1) {
		traffic.Go(func() {
			for range rounds {
				_, err := client.Send(t.Context(), c, s.app, from(i), gift{To: "bob", Amount: uint64(min(i, 1))})
				assert.Equal(t, i == 0, err != nil, "only the first sender's gifts fail: %v", err)
			}
		})
	}
	url := s.url(nil)
	file := filepath.Join(t.TempDir(), "index")
	random := rand.New(rand.NewPCG(1, 2))
	for kill := range long.N(16, 500) {
		killIndexer(t, url, file, 1+random.IntN(16))
		if kill == 5 {
			s.stop()
			s.start()
		}
	}
	traffic.Wait()
	height := int(s.await(func(api.Status) bool { return true }).Height)
	killIndexer(t, url, file, senders*rounds+2*max(1, height-strings.Count(string(must(os.ReadFile(file))), "\n")))

	seen := map[string]int{}
	for event := range strings.FieldsSeq(string(must(os.ReadFile(file)))) {
		kind, number, _ := strings.Cut(event, "=")
		seen[kind]++
		require.Equal(t, fmt.Sprint(seen[kind]), number, "the ledger numbers the events of kind %s", kind)
	}
	require.Equal(t, senders*rounds, seen["total"])
	require.GreaterOrEqual(t, seen["begun"], height)
}

func TestBlocksAndPaymentsAreFinal(t *testing.T) {
	s := serve(t, giftApp(), "leaderschedule", home.Tuning{Depth: 12})
	final := func() chain.BlockNo { return chain.BlockNo(s.await(func(api.Status) bool { return true }).Final) }
	receipt, _ := client.Send(t.Context(), s.client(withoutDryRun), s.app, from(1), gift{To: "bob"})
	afterSend := final()
	c := s.client(func(w http.ResponseWriter, r *http.Request, node http.Handler) {
		if r.URL.Path == "/status" { // of a node that is ahead
			fmt.Fprint(w, `{"final": 100000}`)
			return
		}
		node.ServeHTTP(w, r)
	})
	var all []client.Transaction
	for b, err := range c.Blocks(t.Context(), 0) {
		require.NoError(t, err)
		require.LessOrEqual(t, b.Height, final())
		require.Equal(t, []kvledger.Event{{Kind: "begun", Values: []string{fmt.Sprint(b.Height), fmt.Sprint(b.Time.Unix()), "\xff"}}}, b.Events)
		if b.Height <= afterSend {
			all = append(all, b.Transactions...)
		} else if b.Height > afterSend+10 {
			break
		}
	}
	require.Len(t, all, 1)
	require.Equal(t, kvledger.Refused, receipt.Failure)
	args := map[string]string{"to": "bob", "amount": "0", "upgrade": "false", "tx_budget": "0", "tx_expires": all[0].Args["tx_expires"]}
	require.Equal(t, client.Transaction{ID: all[0].ID, Action: "send", Sender: from(1).Key.Public(), Args: args, Receipt: receipt}, all[0])
}

func TestBlocksMustBeLinkedAndHaveReceipts(t *testing.T) {
	for blocks, want := range map[string]string{
		`{"height": 1}, {"height": 3}`:                                         "want block 2",
		fmt.Sprintf(`{"height": 1, "hash": %q}, {"height": 2}`, chain.Hash{1}): "of another chain",
		`{"height": 1, "transfers": [{}]}`:                                     "without its receipt",
	} {
		c := (&site{T: t}).client(func(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
			fmt.Fprintf(w, `{"version": 0, "final": 9, "blocks": [%s]}`, blocks)
		})
		_, err := firstBlock(t.Context(), c, 1)
		require.ErrorContains(t, err, want)
	}
}

func TestBlockWhoseJSONIsLarge(t *testing.T) {
	c := (&site{T: t}).client(func(w http.ResponseWriter, r *http.Request, _ http.Handler) {
		if r.URL.Path == "/chain" {
			fmt.Fprint(w, strings.Repeat(" ", 17<<20))
		}
		fmt.Fprint(w, `{"version": 0, "final": 9, "blocks": [{"height": 1}]}`)
	})
	c.RetryFor = 1
	_, err := firstBlock(t.Context(), c, 1)
	require.NoError(t, err)
}
