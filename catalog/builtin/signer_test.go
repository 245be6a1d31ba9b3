package builtin_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/chain/sign/unixsigner"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

type wordCluster = nodetest.Cluster[string, string]

// simulateWords runs a network that goes on without one validator, and has a full node.
func simulateWords(t *testing.T, e catalog.Entry, script func(*wordCluster)) {
	setup := nodetest.Setup{Validators: 4, FullNodes: 1, Engine: e.Engine, Net: simnet.Config{Latency: 10 * time.Millisecond}}
	for e.Tolerates(setup.Validators) == 0 {
		setup.Validators++
	}
	for seed := range uint64(long.N(1, 10)) {
		require.NoError(t, nodetest.Simulate(seed, setup, nodetest.Fixed(node.Config[string, string]{K: 100, Ledger: words{}}), script), "seed %d", seed)
	}
}

// refusers are the entries that cannot use an external signer, and the protocol that says so.
var refusers = map[string]string{"praos": "praos", "grandpa": "babe", "grandpa-praos": "praos", "algorand": "algorand", "icc": "icc"}

// The rules count a member's own votes before they are signed.
func TestALoneValidatorWaitsForItsSigner(t *testing.T) {
	for _, e := range builtin.Catalog() {
		if refusers[e.Name] != "" || !long.Runs(e.Name, "tendermint") {
			continue
		}
		t.Run(e.Name, func(t *testing.T) {
			setup := nodetest.Setup{Validators: 1, Engine: e.Engine}
			require.NoError(t, nodetest.Simulate(1, setup, nodetest.Fixed(node.Config[string, string]{K: 100, Ledger: words{}}), func(c *wordCluster) {
				v := &vault{key: c.At[0].Key, delay: 20 * time.Millisecond}
				c.At[0].Key = sign.ExternalKey(v.key.Public(), v)
				c.Start(0)
				c.Reach(1, 0)
				for i, fault := range []vault{*v, {key: v.key, locked: true}, {key: v.key, delay: time.Hour}} {
					healthy := *v
					*v = fault
					c.Submit(0, fmt.Appendf(nil, "during%d", i))
					c.Sleep(time.Minute)
					before := c.Height(0)
					*v = healthy
					c.Include(0, fmt.Appendf(nil, "after%d", i))
					require.LessOrEqual(c, c.Height(0), before+20, "blocks have piled up")
				}
			}))
		})
	}
}

func TestSignerFaultsCostOnlyVotes(t *testing.T) {
	for _, e := range builtin.Catalog() {
		if !long.Slow.Runs(e.Name, "tendermint", "praos") {
			continue
		}
		t.Run(e.Name, func(t *testing.T) {
			simulateWords(t, e, func(c *wordCluster) {
				if refusers[e.Name] == "" {
					failSigners(c, e)
					return
				}
				c.At[0].Key, c.At[0].MayFail = sign.ExternalKey(c.At[0].Key.Public(), new(vault)), true
				err := c.Run(c.Ctx, 0)
				require.ErrorIs(c, err, sign.ErrExternal)
				require.ErrorContains(c, err, refusers[e.Name]+" cannot use an external signer")
			})
		})
	}
}

func failSigners(c *wordCluster, e catalog.Entry) {
	var vaults []*vault
	for _, m := range c.At[:len(c.At)-1] {
		v := &vault{key: m.Key, delay: 20 * time.Millisecond}
		m.Key, vaults = sign.ExternalKey(v.key.Public(), v), append(vaults, v)
	}
	shows := func(cause string) {
		c.Await(0, "the condition "+cause, func(tx *stm.Tx, n *wordNode) bool {
			got, listed := n.Health().Get(tx, health.Signer)
			return listed == (cause != "") && strings.Contains(got.Cause, cause)
		})
	}
	healthy := *vaults[0]
	vaults[0].locked = true
	c.Start(c.All()...)
	shows("locked")
	if !e.Traits.Log { // the members of a log talk only to peers that have proved their keys
		c.Include(0, []byte("anonymous"))
	}
	for i, fault := range []struct {
		vault
		cause string
	}{
		{healthy, ""},
		{vault{key: healthy.key, delay: time.Hour}, "no answer within 2s"},
		{vault{key: nodetest.Key(99)}, "invalid signature"},
		{vault{key: healthy.key, delay: 1500 * time.Millisecond}, "a signature takes"},
	} {
		*vaults[0] = fault.vault
		shows(fault.cause)
		c.Include(0, fmt.Appendf(nil, "%020000d", i)) // large enough to travel in signed parts
	}

	// Votes that a quorum needs are signed late, also those of a node that restarts meanwhile.
	*vaults[0] = healthy
	c.Crash(1)
	c.Include(2, []byte("needed"))
	vaults[2].locked = true
	c.Sleep(3 * time.Second)
	vaults[0].locked = true
	c.Crash(0)
	c.Start(0)
	c.Sleep(5 * time.Second)
	vaults[0].locked, vaults[2].locked = false, false
	shows("")
	c.Include(0, []byte("again"))
	c.Reach(c.Height(0)+2, c.Except(1)...)
	c.Unblamed(c.Except(1)...)
	height := c.Height(0)
	if e.Traits.Merges {
		c.Sleep(2 * time.Second)
		_, err := c.Node(0).Certificate(c.Ctx, height)
		c.Must(err)
	}
}

// picky refuses one kind of domain.
type picky struct {
	vault
	refused string
}

func (p *picky) Sign(ctx context.Context, d sign.Domain, content []byte) (sign.Signature, error) {
	if d.Kind == p.refused {
		return nil, errors.New("not allowed")
	}
	return p.vault.Sign(ctx, d, content)
}

func TestSignerThatRefusesOnlyVotesShowsInHealth(t *testing.T) {
	p := &picky{vault{key: nodetest.Key(1)}, "tendermint"}
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		return solo(ctx, sign.ExternalKey(p.key.Public(), p), node.Config[string, string]{}, func(ctx context.Context, n *wordNode) error {
			for _, want := range []string{"not allowed", "^$"} {
				_ = env.Sleep(ctx, 7*time.Second)
				cause := stm.Peek(ctx, func(tx *stm.Tx) string { c, _ := n.Health().Get(tx, health.Signer); return c.Cause })
				assert.Regexp(t, want, cause)
				p.refused = ""
			}
			return nil
		})
	}).Err)
}

func TestSignerInAnotherProcess(t *testing.T) {
	const variable = "SYNOD_TEST_SIGNER"
	key := sign.KeyFromSeed([32]byte{1})
	if path := os.Getenv(variable); path != "" {
		listener, err := net.Listen("unix", path)
		require.NoError(t, err)
		require.NoError(t, http.Serve(listener, unixsigner.Handler(key, func(d sign.Domain) bool { return d.Kind != "transfer" })))
	}
	dir, err := os.MkdirTemp("", "signer") // the path of a socket must be short
	require.NoError(t, err)
	defer os.RemoveAll(dir)
	path := filepath.Join(dir, "socket")
	external := sign.ExternalKey(key.Public(), unixsigner.Socket(path))
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	require.NoError(t, solo(ctx, external, node.Config[string, string]{}, func(ctx context.Context, n *wordNode) error {
		for range 2 {
			condition, err := await(ctx, n, true)
			require.NoError(t, err)
			require.Contains(t, condition.Cause, "the signer failed")
			signer := exec.CommandContext(ctx, os.Args[0], "-test.run=^"+t.Name()+"$", "-test.timeout=2m")
			signer.Env = append(os.Environ(), variable+"="+path)
			require.NoError(t, signer.Start())
			_, err = await(ctx, n, false)
			_, refusal := sign.Domain{Kind: "transfer"}.SignContext(ctx, external, nil)
			require.NoError(t, errors.Join(err, signer.Process.Kill(), os.Remove(path)))
			require.Error(t, signer.Wait())
			require.ErrorContains(t, refusal, "does not sign the kind 'transfer'")
		}
		return nil
	}))
}
