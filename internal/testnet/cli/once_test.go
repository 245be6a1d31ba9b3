package cli

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testport"
	"github.com/synodkit/synod/node/kvledger"
)

type gift struct {
	To     sign.PublicKey
	Amount uint64
}

// gifts is a ledger whose balances add up what an account has received. A gift of nothing upgrades it.
func gifts(rules uint32) kvledger.App[gift] {
	const received kvledger.Table[sign.PublicKey, uint64] = "received"
	balance := func(c *kvledger.Context, account sign.PublicKey) uint64 {
		has, _ := received.Get(c, account)
		return has
	}
	return kvledger.App[gift]{
		Name: "gifts", Rules: rules, Balance: balance, Tables: []kvledger.Queryable{received},
		Charge: func(*kvledger.Context) error { return nil },
		Execute: func(c *kvledger.Context, g gift) error {
			if g.Amount == 0 {
				return c.Upgrade(1, c.Height+1)
			}
			received.Set(c, g.To, balance(c, g.To)+g.Amount)
			return nil
		},
	}
}

// giftNetwork is a validator that keeps all blocks, and a node that prunes them.
type giftNetwork struct {
	*walletUser
	rules            uint32
	archive, pruning *api.Client
}

func startGiftNetwork(t *testing.T, rules uint32) giftNetwork {
	u := &walletUser{T: t, dir: t.TempDir(), port: testport.Reserve(t, 4)}
	install(u, gifts(rules))
	u.ok(fmt.Sprint("init --out DIR/net --nodes 1 --full-nodes 1 --consensus tendermint --slot 200ms --http-port PORT --p2p-port ", u.port+2))
	install(u, gifts(rules).Next())
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	var nodes []*api.Client
	for i, flags := range []string{"", " --retain 12 --depth 4 --retain-states 4"} {
		running.Go(func() { _, _ = u.run(t.Context(), fmt.Sprint("node --home DIR/net/node", i, flags)) })
		node, err := api.NewClient(nodeURL(strconv.Itoa(u.port + i)))
		require.NoError(t, err)
		t.Cleanup(node.Close)
		nodes = append(nodes, node)
	}
	n := giftNetwork{u, rules, nodes[0], nodes[1]}
	n.await(n.pruning, func(s api.Status) bool { return s.Final > 0 })
	return n
}

func (n giftNetwork) await(node *api.Client, want func(api.Status) bool) (s api.Status) {
	require.Eventually(n, func() bool {
		var err error
		s, err = node.Status(n.Context())
		return err == nil && want(s)
	}, 3*time.Minute, 50*time.Millisecond)
	return s
}

func (n giftNetwork) height() uint64 {
	return n.await(n.archive, func(api.Status) bool { return true }).Height
}

// payroll is one wallet's list of payments. Each payee gets two equal ones.
type payroll struct {
	wallet
	proxy    unreliableProxy
	done     []bool
	failures int
}

func (p *payroll) payee(payment int) sign.PublicKey {
	return sign.KeyFromSeed([32]byte{p.account[0], byte(payment / 2)}).Public()
}

const roughRounds = 4

// round attempts each payment that has not succeeded, with a higher fee than before. After the rough
// rounds the proxy is reliable, and each payment must succeed.
func (p *payroll) round(n giftNetwork, seed uint64, round int) {
	var open []int
	for i, done := range p.done {
		if !done {
			open = append(open, i)
		}
	}
	for len(open) > 0 {
		var dice *rand.Rand
		if round < roughRounds {
			dice = rand.New(rand.NewPCG(seed, uint64(round<<16|open[0])))
		}
		paid, output := p.run(n, dice, open, 11<<round)
		for _, i := range open[:paid] {
			p.done[i] = true
		}
		if paid == len(open) {
			return
		}
		if dice == nil {
			n.Errorf("%s, payment %d: %s", p.name, open[paid], output)
			return
		}
		p.failures++
		open = open[paid+1:]
	}
}

// run starts the wallet, and returns how many payments it has reported before it failed or was killed.
func (p *payroll) run(n giftNetwork, dice *rand.Rand, payments []int, fee int) (paid int, output string) {
	ctx, kill := context.WithTimeout(n.Context(), time.Duration(len(payments)+1)*time.Minute)
	defer kill()
	server := httptest.NewServer(p.proxy.handler(dice, kill))
	defer server.Close()
	cmd := p.process(ctx, n, server.URL, fee)
	for _, i := range payments {
		cmd.Args = append(cmd.Args, fmt.Sprint(p.account, "/order ", i), p.payee(i).String())
	}
	out, err := cmd.CombinedOutput()
	return strings.Count(string(out), paidLine+"\n"), fmt.Sprintf("%v: %s", err, out)
}

// Each wallet repeats its payments until they succeed, behind an unreliable proxy. After the first round
// the chain is upgraded, and one node prunes the blocks of that round. The payees' balances judge.
func TestEveryWalletPaysOnce(t *testing.T) {
	t.Parallel()
	for seed := range long.Seeds(long.Width(1, 2), 5) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			n := startGiftNetwork(t, uint32(1-seed%2))
			var payrolls []*payroll
			for _, w := range wallets(t) {
				p := &payroll{wallet: w, done: make([]bool, long.N(long.Width(6, 20), 100))}
				p.proxy.nodes = []*api.Client{n.archive, n.pruning}
				p.proxy.first = map[string]proxyAnswer{}
				payrolls = append(payrolls, p)
			}
			for round := range roughRounds + 1 {
				var paying sync.WaitGroup
				for _, p := range payrolls {
					paying.Go(func() { p.round(n, seed, round) })
				}
				paying.Wait()
				if round == 0 {
					n.ok("tx send --home DIR/net --node PORT --from node0 --to bob --amount 0 --wait")
					upgraded := n.height()
					n.await(n.pruning, func(s api.Status) bool { return s.Oldest > upgraded })
					ledger, err := api.Get[struct{ Version int }](t.Context(), n.pruning, "/ledger")
					require.NoError(t, err)
					require.Equal(t, 1, ledger.Version)
				}
			}
			for _, p := range payrolls {
				p.proxy.deliverLate(t.Context())
			}
			last := n.height()
			n.await(n.archive, func(s api.Status) bool { return s.Final > last+5 })
			for _, p := range payrolls {
				p.judge(n)
			}
		})
	}
}

func (p *payroll) judge(n giftNetwork) {
	arrived := uint64(0)
	for i := 0; i < len(p.done); i += 2 {
		account, err := n.archive.Account(n.Context(), p.payee(i).String())
		require.NoError(n, err)
		assert.EqualValues(n, 2, account.Balance, "%s, payments %d and %d", p.name, i, i+1)
		arrived += account.Balance
	}
	if long.On() { // a few payments may all be lucky
		assert.Positive(n, p.failures, "%s has met no fault", p.name)
	}
	n.Logf("%s: %d payments, %d failed attempts, %d arrived", p.name, len(p.done), p.failures, arrived)
}
