package hosted_test

import (
	"bytes"
	"context"
	"io"
	"iter"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/nodecore"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

func TestOtherSettingOfBFTChainIsRefusedOnlyWhereRulesDiffer(t *testing.T) {
	g := nodetest.Genesis(time.Unix(1e9, 0), validators)
	for name, differs := range map[string]bool{"tendermint": false, "jolteon": false, "bullshark": true, "mysticeti": true, "gasper": true} {
		for _, began := range []bool{false, true} {
			st := store.NewMemory()
			bind := func(bftChain bool) error {
				e, err := hosted.New(protocol(name), hosted.Config{Genesis: g, Store: st, BFTChain: bftChain})
				require.NoError(t, err)
				require.Equal(t, differs && bftChain, e.Name != name, name)
				return e.InitStore(t.Context(), st, g)
			}
			require.NoError(t, bind(began))
			require.NoError(t, bind(began))
			if err := bind(!began); differs {
				require.ErrorIs(t, err, node.ErrIdentity, name)
				require.ErrorContains(t, err, "stop all its nodes", name)
			} else {
				require.NoError(t, err, name)
			}
		}
	}
	_, err := hosted.New(protocol("raft"), hosted.Config{Genesis: g, Store: store.NewMemory(), BFTChain: true})
	require.ErrorContains(t, err, "Config.BFTChain")
}

// rawWords is words as a ledger of package bftchain.
type rawWords struct{ words }

func (rawWords) Body(txs [][]byte) []byte           { return bytes.Join(txs, []byte(" ")) }
func (rawWords) Encode(s []string) iter.Seq[[]byte] { return encodeWords(" ")(s) }

func (rawWords) Decode(r io.Reader, after chain.Block) ([]string, error) {
	return decodeWords(r, after)
}

// observed is a program's wrapper of a protocol, which notes the host's configuration.
type observed struct {
	host.Protocol
	config *host.Config
}

func (p observed) New(c host.Config) (*host.Replica, error) {
	*p.config = c
	return p.Protocol.New(c)
}

// The only validator of a chain needs no peer, so each core decides alone.
func TestCoreKeepsItsRulesAndResumesWithoutANetwork(t *testing.T) {
	for _, name := range []string{"tendermint", "bullshark", "gasper"} {
		simulateWords(t, name, quickLinks, func(c *wordCluster) {
			g, st := nodetest.Genesis(env.Now(c.Ctx), 1), store.NewMemory()
			said := []string{"one", "two"}
			for i, word := range said {
				c.NoError(registry.Run(c.Ctx, func(ctx context.Context, s *registry.Scope) error {
					var config host.Config
					hosting := &nodecore.Hosting{Protocol: observed{protocol(name), &config}}
					e, err := hosted.New(hosting, hosted.Config{Genesis: g, Key: key(0), Store: st, SnapshotEvery: 4, BFTChain: true})
					c.NoError(err)
					c.NotImplements((*host.SlotMerger)(nil), config.App)
					c.NotImplements((*host.HeadFollower)(nil), config.App)
					c.Implements((*host.Snapshotter)(nil), config.App)
					c.False(e.ExternalFinality)
					if name == "bullshark" {
						c.NoError(config.App.Validate(ctx, 1, nil))
					}

					blocks, pool, err := nodecore.Open(ctx, s, nodecore.Ledger[[]string, string](rawWords{}), nil,
						nodecore.Config{Hosting: hosting, Engine: e, Genesis: g, Store: st, SnapshotEvery: 4})
					c.NoError(err)
					_, err = pool.Submit(ctx, []byte(word))
					c.NoError(err)
					c.NoError(env.Sleep(ctx, 5*time.Minute))
					c.True(stm.Peek(ctx, func(tx *stm.Tx) bool { return slices.Equal(blocks.Selection(tx).State, said[:i+1]) }), name)

					resting := stm.Peek(ctx, blocks.Tip)
					c.NoError(env.Sleep(ctx, time.Minute))
					c.Equal(name != "gasper", resting == stm.Peek(ctx, blocks.Tip), "%s: only Gasper makes a block in each slot", name)
					return nil // the core ends with its scope
				}))
			}
		})
	}
}
