package payments

import (
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/examples/stake"
	"github.com/synodkit/synod/node/kvledger"
)

const (
	validators = 4
	senders    = 500 // each keeps to the validator with its number modulo validators, so that its nonces arrive in order
	accounts   = 5000
)

// network is the running validators of one turn.
type network struct {
	b     *testing.B
	side  *side
	dir   string
	port  int // for HTTP, of the first node
	nodes []*node

	genesis chain.Hash
	app     kvledger.App[stake.Op]
	keys    []sign.PrivateKey
	nonces  [senders]uint64
	last    [senders]chain.Hash // the newest payment of each sender
}

func newKeys() []sign.PrivateKey {
	keys := make([]sign.PrivateKey, accounts)
	for i := range keys {
		keys[i] = sign.KeyFromSeed(chain.HashOf(fmt.Append(nil, i)))
	}
	return keys
}

// withNetwork runs a turn on a new network, and then checks that its payments have run.
func withNetwork(b *testing.B, s *side, keys []sign.PrivateKey, turn func(*network)) {
	net := &network{b: b, side: s, app: stake.App(), keys: keys}
	net.dir, net.port = initNetwork(b, s, keys)
	for i := range validators {
		n := net.launch(i)
		defer n.stop()
		net.nodes = append(net.nodes, n)
	}
	net.genesis = net.nodes[0].status().Genesis
	turn(net)
	net.checkReceipts()
}

// initNetwork returns the folder of a new network, and the HTTP port of its first node.
func initNetwork(b *testing.B, s *side, keys []sign.PrivateKey) (dir string, port int) {
	dir = b.TempDir()
	holders := []byte("holder,amount\n")
	for _, key := range keys {
		holders = fmt.Appendf(holders, "%v,1000000000\n", key.Public())
	}
	check(b, os.WriteFile(filepath.Join(dir, "holders.csv"), holders, 0o600))
	const nodes = validators + 1
	port = freePorts(b, 2*nodes)
	args := []string{"init", "--out", "net", "--consensus", "tendermint", "--slot", slot.String(), "--genesis-data", "holders.csv",
		"--app-version", "0", "--weights", "1000000,1000000,1000000,1000000", // both programs have that version
		"--nodes", fmt.Sprint(validators), "--full-nodes", "1", "--http-port", fmt.Sprint(port), "--p2p-port", fmt.Sprint(port + nodes)}
	if *history && s.name == "current" {
		args = append(args, "--history")
	}
	run(b, dir, s.program, args...)
	return filepath.Join(dir, "net"), port
}

func (net *network) launch(i int) *node {
	return start(net.b, net.side.program, filepath.Join(net.dir, fmt.Sprint("node", i)), net.port+i)
}

// sign returns a sender's next payment in hexadecimal.
func (net *network) sign(sender, recipient int) string {
	e := kvledger.Envelope{Genesis: net.genesis, Key: net.keys[sender], Nonce: net.nonces[sender], Fee: net.app.DefaultFee}
	raw, err := net.app.Sign(e, stake.Op{Send: &stake.Payment{To: net.keys[recipient].Public(), Amount: 1}})
	check(net.b, err)
	net.nonces[sender]++
	net.last[sender] = chain.HashOf(raw)
	return hex.EncodeToString(raw)
}

// measurePayments measures the validators from the start of send until all their mempools are empty.
func (net *network) measurePayments(phase string, send func()) {
	for _, n := range net.nodes {
		await(net.b, "the chain runs", func() bool { s := n.status(); return s.Height > 0 && s.Peers >= validators-1 })
	}
	net.side.measure(phase, net.nodes, func() {
		send()
		await(net.b, "all mempools are empty", func() bool {
			return !slices.ContainsFunc(net.nodes, func(n *node) bool { return n.status().Mempool.Count > 0 })
		})
	})
}

// checkReceipts looks at each sender's last payment, whose nonce proves that the earlier ones have run.
func (net *network) checkReceipts() {
	for sender, id := range net.last {
		if net.nonces[sender] == 0 {
			continue
		}
		var paid struct{ Receipt *struct{ Failure string } }
		check(net.b, net.nodes[sender%validators].call("GET", "/tx/"+hex.EncodeToString(id[:]), nil, &paid))
		if paid.Receipt == nil || paid.Receipt.Failure != "" {
			net.b.Fatalf("the last payment of sender %d has the receipt %+v", sender, paid.Receipt)
		}
	}
}
