//go:build wide

package hosted_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	golibp2p "github.com/libp2p/go-libp2p"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/node/light"
	"github.com/synodkit/synod/node/light/lighthttp"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store/pebble"
)

// planVariable makes the test binary run one node, until its standard input ends.
const planVariable = "SYNOD_TEST_HOSTED"

type processPlan struct {
	Protocol, Dir string
	Genesis       []byte
	Key           int
	Dial          []string
}

// report is what a process says about itself and about account 9.
type report struct {
	Height, Base chain.BlockNo
	Forged       uint64
	Epoch        ledger.Epoch
	Proof        []byte
}

func TestNodeProcess(t *testing.T) {
	if os.Getenv(planVariable) == "" {
		t.Skip("runs in a process of its own")
	}
	var plan processPlan
	require.NoError(t, json.Unmarshal([]byte(os.Getenv(planVariable)), &plan))
	ctx, cancel := context.WithCancel(t.Context())
	go func() { _, _ = io.Copy(io.Discard, os.Stdin); cancel() }()
	err := registry.Run(ctx, plan.serve)
	if ctx.Err() == nil {
		panic(err)
	}
}

func (p processPlan) serve(ctx context.Context, s *registry.Scope) error {
	g, err := chain.DecodeGenesis(p.Genesis)
	if err != nil {
		return err
	}
	db, err := pebble.Open(s, p.Dir, pebble.Config{})
	if err != nil {
		return err
	}
	cfg, err := nodetest.OpenCoin(ctx, g, db)
	if err != nil {
		return err
	}
	cfg.Genesis, cfg.Store, cfg.Peers = g, db, peers.NewLedger(peers.Config{})
	cfg.Dial, cfg.Retain = p.Dial, 20
	cfg.CatchUp.TrustPeriod = light.Forever
	cfg.Engine, err = hosted.New(protocol(p.Protocol), hosted.Config{
		Genesis: g, Store: db, Key: key(p.Key), Standby: true, Timeout: time.Second, Idle: time.Hour,
	})
	if err != nil {
		return err
	}
	h, err := golibp2p.New(golibp2p.ListenAddrStrings("/ip4/127.0.0.1/tcp/0"), golibp2p.DisableRelay())
	if err != nil {
		return err
	}
	defer h.Close()
	network, err := libp2p.Bind(s, h, libp2p.Config{Protocols: cfg.Engine.Protocols()})
	if err != nil {
		return err
	}
	cfg.Network = network
	if p.Key >= len(g.Keys) {
		if _, err := node.Join(ctx, cfg); err != nil {
			return err
		}
	}
	n, err := node.Start(ctx, s, cfg)
	if err != nil {
		return err
	}
	server := httptest.NewServer(routes(n))
	defer server.Close()
	fmt.Println(network.Addrs()[0], server.URL)
	<-ctx.Done()
	return nil
}

func routes(n *replica) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/light/", lighthttp.Handler(n))
	mux.HandleFunc("POST /send", func(w http.ResponseWriter, r *http.Request) {
		var out report
		raw, err := io.ReadAll(r.Body)
		if err == nil {
			out, err = include(r.Context(), n, raw)
		}
		if err == nil {
			err = json.NewEncoder(w).Encode(out)
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
	})
	return mux
}

// include submits a transaction and waits for its block.
func include(ctx context.Context, n *replica, raw []byte) (report, error) {
	id, err := n.Pool().Submit(ctx, raw)
	if err != nil {
		return report{}, err
	}
	return stm.Atomically(ctx, func(tx *stm.Tx) (report, error) {
		tx.Check(n.Pool().Status(tx, id).Stage == mempool.Included)
		proof, err := n.Selection(tx).State.ProveAccount(address(9))
		return report{n.Tip(tx).BlockNo, n.Chain().Base(tx).BlockNo, n.Forged(tx), n.Epoch(tx), proof}, err
	})
}

// processes is a network of real nodes. It makes blocks only for transactions, so a slow machine
// cannot leave a node behind the retention.
type processes struct {
	*testing.T
	ctx     context.Context
	genesis chain.Genesis
	plan    processPlan
	urls    []string
	kill    []func()
	paid    uint64
}

func (p *processes) spawn() {
	p.plan.Key, p.plan.Dir = len(p.urls), p.TempDir()
	plan, err := json.Marshal(p.plan)
	require.NoError(p, err)
	cmd := exec.CommandContext(p.ctx, os.Args[0], "-test.run=^TestNodeProcess$")
	cmd.Env, cmd.Stderr = append(os.Environ(), planVariable+"="+string(plan)), os.Stderr
	_, err = cmd.StdinPipe()
	require.NoError(p, err)
	out, err := cmd.StdoutPipe()
	require.NoError(p, err)
	require.NoError(p, cmd.Start())
	kill := func() { _, _ = cmd.Process.Kill(), cmd.Wait() }
	p.Cleanup(kill)
	var addr, url string
	_, err = fmt.Fscanln(out, &addr, &url)
	require.NoError(p, err)
	p.plan.Dial, p.urls, p.kill = append(p.plan.Dial, addr), append(p.urls, url), append(p.kill, kill)
}

func (p *processes) send(at, from int, t coin.Transfer) (r report) {
	t.Fee = 1
	req, err := http.NewRequestWithContext(p.ctx, http.MethodPost, p.urls[at]+"/send", bytes.NewReader(coin.Sign(key(from), p.genesis.Hash(), t).Bytes()))
	require.NoError(p, err)
	resp, err := http.DefaultClient.Do(req)
	require.NoError(p, err)
	defer resp.Body.Close()
	raw, err := io.ReadAll(resp.Body)
	require.NoError(p, err)
	require.NoError(p, json.Unmarshal(raw, &r), "%s", raw)
	return r
}

// payUntil pays one coin to account 9 through a node, again and again until its report is right.
func (p *processes) payUntil(at int, done func(report) bool) report {
	for {
		r := p.send(at, 5, coin.Transfer{To: address(9), Amount: 1, Nonce: p.paid})
		if p.paid++; done(r) {
			return r
		}
	}
}

// A node joins a pruned chain by state sync, is bonded, replaces a founder, prunes, and proves a
// balance to a light client that knows only the genesis.
func TestChainLifeCycle(t *testing.T) {
	for _, name := range strings.Fields(bft)[:long.N(1, 2)] {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
			defer cancel()
			defer http.DefaultClient.CloseIdleConnections()
			g, err := genesisAt(time.Now(), 20*time.Millisecond, 5)
			require.NoError(t, err)
			g.Keys = g.Keys[:3] // each block needs all of them
			p := &processes{T: t, ctx: ctx, genesis: g, plan: processPlan{Protocol: name, Genesis: g.Bytes()}}
			for range g.Keys {
				p.spawn()
			}
			p.payUntil(0, func(r report) bool { return r.Base > 1 })
			p.spawn()
			joined := p.send(3, 3, coin.Transfer{Kind: coin.Bond, Amount: 1000})
			require.Greater(t, joined.Base, chain.BlockNo(1))
			p.send(3, 0, coin.Transfer{Kind: coin.Unbond, Amount: 1000})
			replaced := p.payUntil(3, func(r report) bool { return r.Epoch.WeightOf(key(0).Public()) == 0 })
			p.kill[0]()
			last := p.payUntil(3, func(r report) bool { return r.Base > replaced.Height && r.Forged > 0 })

			account, err := verifiedAccount(ctx, protocol(name), g, p.urls[3], last.Height, address(9), last.Proof)
			require.NoError(t, err)
			require.Equal(t, p.paid, account.Balance)
			_, err = verifiedAccount(ctx, protocol(name), g, p.urls[3], last.Height, address(9), joined.Proof)
			require.ErrorContains(t, err, "proof", "of an older balance")
		})
	}
}

func verifiedAccount(ctx context.Context, p host.Protocol, g chain.Genesis, url string, height chain.BlockNo, owner coin.Address, proof []byte) (none coin.Account, err error) {
	l, _, err := coin.NewLedger(g)
	if err != nil {
		return none, err
	}
	verifier, err := light.NewVerifier(p, g)
	if err != nil {
		return none, err
	}
	client, err := light.New(light.Config{Genesis: g, Verifier: verifier, Source: lighthttp.Source{URL: url}, TrustPeriod: 14 * 24 * time.Hour})
	if err != nil {
		return none, err
	}
	certificate, err := client.Verify(ctx, height)
	if err != nil {
		return none, err
	}
	root, _ := l.BlockRoot(certificate.Block)
	return coin.VerifyAccount(root, owner, proof)
}
