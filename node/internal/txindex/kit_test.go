package txindex_test

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

func TestMain(m *testing.M) {
	long.CollectLess()
	registrytest.NoLeaks(m)
}

// notes is a ledger of lines. A line's first word can be used once, and the state lists the used ones.
// Body omits a line that begins with "later" until slot 100.
type notes struct {
	forbidden string // a prefix that Parse refuses
	limit     int    // of lines in a block
	bodies    *int   // counts the calls of Body
}

func (l notes) Parse(raw []byte) (string, error) {
	if l.forbidden != "" && strings.HasPrefix(string(raw), l.forbidden) {
		return "", errors.New("forbidden")
	}
	return string(raw), nil
}

func (notes) Check(used, x string) (string, error) {
	word, _, _ := strings.Cut(x, " ")
	if strings.Contains(used, "<"+word+">") {
		return used, errors.New("taken")
	}
	return used + "<" + word + ">", nil
}

func (l notes) Body(_ string, slot chain.Slot, xs []string) []byte {
	if l.bodies != nil {
		*l.bodies++
	}
	xs = slices.DeleteFunc(xs, func(x string) bool { return strings.HasPrefix(x, "later") && slot < 100 })
	return []byte(strings.Join(xs[:min(len(xs), cmp.Or(l.limit, len(xs)))], "\n"))
}

func (notes) Transactions(b chain.Block) ([][]byte, error) {
	return bytes.FieldsFunc(b.Body, func(r rune) bool { return r == '\n' }), nil
}

func (l notes) Apply(used string, b chain.Block) (string, error) {
	txs, err := l.Transactions(b)
	for i := 0; i < len(txs) && err == nil; i++ {
		used, err = l.Check(used, string(txs[i]))
	}
	return used, err
}

// network is a cluster whose nodes start with the current value of cfg.
type network struct {
	*nodetest.Cluster[string, string]
	cfg node.Config[string, string]
}

func simulate(t *testing.T, protocol string, validators int, script func(*network)) {
	entry, err := builtin.Catalog().Lookup(protocol)
	require.NoError(t, err)
	n := &network{cfg: node.Config[string, string]{
		Ledger: notes{}, K: 16, BodyBytesMax: 1000, Mempool: mempool.Limits{CountMax: 512, HistoryMax: 2},
	}}
	open := func(context.Context, chain.Genesis, store.Store) (node.Config[string, string], error) {
		return n.cfg, nil
	}
	setup := nodetest.Setup{Validators: validators, Engine: entry.Engine, Disk: &simdisk.Config{WriteTime: time.Millisecond}}
	require.NoError(t, nodetest.Simulate(1, setup, open, func(c *nodetest.Cluster[string, string]) { n.Cluster, c.Timeout = c, 5*time.Minute; script(n) }))
}

func (n *network) status(i int, line string) node.TxStatus {
	at := n.Node(i)
	return nodetest.Query(n, func(tx *stm.Tx) node.TxStatus { return at.TxStatus(tx, chain.HashOf([]byte(line))) })
}

func (n *network) submit(prefix string, count int) (lines []string) {
	for i := range count {
		lines = append(lines, fmt.Sprintf("%-100s", fmt.Sprint(prefix, i)))
		n.Submit(0, []byte(lines[i]))
	}
	return lines
}

// boot starts nodes, and waits until they run.
func (n *network) boot(who ...int) {
	n.Start(who...)
	n.Reach(0, who...)
}
