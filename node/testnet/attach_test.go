package testnet_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/bank"
	"github.com/synodkit/synod/node/testnet"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/topic"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

type (
	tallyProgram = spec.Ledger[kvledger.State, kvledger.Tx]
	tallyConfig  = node.Config[kvledger.State, kvledger.Tx]
	attached     = spec.Attached[kvledger.State, kvledger.Tx]
)

type increase struct {
	Name string
	By   uint64
}

type tally struct {
	Sum   uint64
	Names []string
	Last  sign.PublicKey
}

const tallies kvledger.Table[string, tally] = "tallies"

// tallyLedger adds up numbers under names. Each transaction costs a fee, so only a funded account can send one.
func tallyLedger() tallyProgram {
	return kvledger.App[struct{ Add *increase }]{
		Name: "tally", Tables: append(bank.Tables(), tallies), Balance: bank.Balance[sign.PublicKey], DefaultFee: 20,
		Charge: func(c *kvledger.Context) error { return bank.Charge(c, 1) },
		Init: func(c *kvledger.Context, g kvledger.Genesis) (err error) {
			for _, account := range g.Accounts {
				err = errors.Join(err, bank.Mint(c, account, 1000))
			}
			return err
		},
		Execute: func(c *kvledger.Context, x struct{ Add *increase }) error {
			old, _ := tallies.Get(c, x.Add.Name)
			tallies.Set(c, x.Add.Name, tally{old.Sum + x.Add.By, []string{x.Add.Name}, c.Sender})
			return nil
		},
	}.Spec()
}

func playTally(t *testing.T, program tallyProgram, scenario string, flags ...string) error {
	file := filepath.Join(t.TempDir(), "s.yaml")
	require.NoError(t, os.WriteFile(file, []byte("consensus: tendermint\nnodes: 3\n"+scenario), 0o600))
	var out bytes.Buffer
	return testnet.Run(t.Context(), program, append([]string{"scenario", file, "--simulate"}, flags...), &out, &out)
}

func doNothing(context.Context, *registry.Scope, attached) ([]mesh.Session, error) { return nil, nil }

// withRollCall adds an attachment whose nodes gossip their names. For each name that a node hears, a task of
// its own adds the option "step" to the attachment's tally.
func withRollCall(program tallyProgram, name string) tallyProgram {
	return program.Attach(name, func(ctx context.Context, s *registry.Scope, on attached) ([]mesh.Session, error) {
		heard := stm.NewVar(0)
		names, err := topic.New(ctx, topic.Config[string]{
			Name: name, Version: 1, MessageBytes: 32,
			Verify: func(string) error { return nil },
			Take:   func(tx *stm.Tx, _ string) { heard.Set(tx, heard.Get(tx)+1) },
		})
		if err != nil {
			return nil, err
		}
		for i := range 4 {
			s.Go("send", func(ctx context.Context) error {
				if err := stm.Await(ctx, func(tx *stm.Tx) bool { return heard.Get(tx) > i }); err != nil {
					return err
				}
				if _, err := on.Send(ctx, fmt.Sprint("heard ", i), "add", spec.Args{"name": name, "by": on.Options["step"]}); err != nil {
					panic(err)
				}
				return nil
			})
		}
		return []mesh.Session{names.Session()}, names.Publish(ctx, on.Name)
	}, spec.Field{Name: "step", Kind: spec.Number, Default: "1"})
}

func TestAttachmentsGossipAndSendWithTheirOwnOptions(t *testing.T) {
	program := withRollCall(withRollCall(withRollCall(tallyLedger(), "a"), "b"), "c")
	require.NoError(t, playTally(t, program, `full-nodes: 1
b.step: 10
c.step: 10
steps:
  - expect: {query: tallies/a, value: {Sum: 16}}
  - expect: {query: tallies/b, value: {Sum: 160}}
  - expect: {query: tallies/c, value: {Sum: 1600}}
`, "--c.step", "100"))
}

// Equal transactions with one nonce would count as one. The second start of node0 finds the first start's
// transactions in its pool, because the chain has no quorum.
func TestSendGivesEachNameItsOwnNonce(t *testing.T) {
	program := tallyLedger().Attach("a", func(ctx context.Context, s *registry.Scope, on attached) ([]mesh.Session, error) {
		if err := env.Sleep(ctx, time.Second); err != nil || on.Name != "node0" { // until the others are down
			return nil, err
		}
		starts, err := countStarts(ctx, on.Store, "starts")
		for i := range 8 * int(starts) { // the second start repeats the names of the first, and has as many new ones
			s.Go("send", func(ctx context.Context) error {
				if _, err := on.Send(ctx, fmt.Sprint(i), "add", spec.Args{"name": "x", "by": "1"}); err != nil {
					panic(err)
				}
				return nil
			})
		}
		return nil, err
	})
	require.NoError(t, playTally(t, program, `steps:
  - kill: [node1, node2]
  - wait: 3s
  - restart: node0
  - wait: 3s
  - restart: [node1, node2]
  - expect: {blocks: 3}
  - expect: {query: tallies/x, value: {Sum: 16}}
`))
}

func TestSendNamesItsMistakes(t *testing.T) {
	var errs []error
	program := tallyLedger().Attach("a", func(ctx context.Context, _ *registry.Scope, on attached) ([]mesh.Session, error) {
		if on.Name == "node0" {
			for _, args := range []spec.Args{{"name": "x"}, {"name": "x", "by": "1", "fee": "1001"}, {"name": "x", "by": "1"}, {"name": "x", "by": "2"}} {
				_, err := on.Send(ctx, "one name", "add", args)
				errs = append(errs, err)
			}
			_, err := on.Send(ctx, "another", "", nil)
			_, nameless := on.Send(ctx, "", "add", spec.Args{"name": "x", "by": "1"})
			errs = append(errs, err, nameless)
			require.ErrorContains(t, err, on.AccountKey.Public().String())
		}
		return nil, nil
	})
	require.NoError(t, playTally(t, program, "steps: [{expect: {query: tallies/x, value: {Sum: 1}}}]"))
	require.ErrorContains(t, errs[0], "by is missing")
	require.ErrorContains(t, errs[1], "1001")
	require.NoError(t, errs[2], "a payment that was refused at once leaves its name free")
	require.ErrorIs(t, errs[3], spec.ErrOtherPayment)
	require.ErrorContains(t, errs[4], `no action "": want one of [add]`)
	require.ErrorContains(t, errs[5], "its name has 0 bytes")
}

// countStarts raises a number in a store, and returns it.
func countStarts(ctx context.Context, st store.Store, key string) (byte, error) {
	count := byte(1)
	if value, err := st.Get([]byte(key)); err == nil {
		count += value[0]
	}
	batch := new(store.Batch)
	batch.Put([]byte(key), []byte{count})
	ticket, err := st.Apply(ctx, batch, store.Durable)
	if err != nil {
		return 0, err
	}
	return count, ticket.Wait(ctx)
}

// An entry of Config.Attachments uses the node's store, and so reaches all keys below "app/".
func TestAWrapperThatAppendsAnAttachmentDisplacesNoOtherOrItsData(t *testing.T) {
	starts := map[string]byte{}
	counted := func(program tallyProgram, name string) tallyProgram {
		return program.Attach(name, func(ctx context.Context, _ *registry.Scope, on attached) (_ []mesh.Session, err error) {
			count, err := countStarts(ctx, on.Store, "starts")
			starts[on.Name+" "+name] = count
			return nil, err
		})
	}
	program := counted(tallyLedger(), "inner")
	open := program.Open
	program.Open = func(ctx context.Context, on spec.Node) (tallyConfig, error) {
		cfg, err := open(ctx, on)
		start := func(ctx context.Context, _ *registry.Scope, _ *node.Node[kvledger.State, kvledger.Tx], _ p2p.Network) ([]mesh.Session, error) {
			count, err := countStarts(ctx, on.Store, "app/starts")
			starts[on.Name+" appended"] = count
			if _, missing := on.Store.Get([]byte("app/inner/starts")); count == 2 && missing != nil {
				panic("the keys of a named attachment have moved")
			}
			return nil, err
		}
		cfg.Attachments = append(cfg.Attachments, node.Attachment[kvledger.State, kvledger.Tx]{Name: "appended", Start: start})
		return cfg, err
	}
	require.NoError(t, playTally(t, counted(program, "outer"), "steps: [{expect: {blocks: 1}}, {restart: node1}]"))
	for _, name := range []string{"inner", "appended", "outer"} {
		require.Equal(t, [2]byte{1, 2}, [2]byte{starts["node0 "+name], starts["node1 "+name]}, name)
	}
}

// orders is the ledger of a pool that takes anything.
type orders struct{}

func (orders) Parse([]byte) (kvledger.Tx, error) { return kvledger.Tx{}, nil }

func (orders) Check(s kvledger.State, _ kvledger.Tx) (kvledger.State, error) { return s, nil }

func (orders) Transactions(chain.Block) ([][]byte, error) { return nil, nil }

func openOrders(ctx context.Context, s *registry.Scope, st store.Store) error {
	_, err := mempool.Open(ctx, s, mempool.Config[kvledger.State, kvledger.Tx]{
		Ledger: orders{}, Store: st, K: 1,
		Selection: func(*stm.Tx) (chain.Fragment, kvledger.State) {
			return chain.NewFragment(chain.Tip{}), kvledger.State{}
		},
		Block: func(context.Context, chain.Point) (chain.Block, error) { return chain.Block{}, store.ErrNotFound },
	})
	return err
}

// Such a pool would erase the payments in the journal of the node's own.
func TestAModuleOnTheNodesKeysFailsAtItsStart(t *testing.T) {
	errs := map[string]error{}
	program := tallyLedger()
	open := program.Open
	program.Open = func(ctx context.Context, on spec.Node) (tallyConfig, error) {
		if on.Host != nil { // a node opens the ledger, and no command that only looks at it
			errs["in Open"] = openOrders(ctx, on.Scope, on.Store)
		}
		cfg, err := open(ctx, on)
		start := func(ctx context.Context, s *registry.Scope, _ *node.Node[kvledger.State, kvledger.Tx], _ p2p.Network) ([]mesh.Session, error) {
			errs["in an attachment"] = openOrders(ctx, s, on.Store)
			s.Go("later", func(ctx context.Context) error {
				errs["in its task"] = openOrders(ctx, s, on.Store)
				return nil
			})
			return nil, openOrders(ctx, s, store.Under(on.Store, "app/orders/"))
		}
		cfg.Attachments = append(cfg.Attachments, node.Attachment[kvledger.State, kvledger.Tx]{Name: "orders", Start: start})
		return cfg, err
	}
	require.NoError(t, playTally(t, program, "steps: [{expect: {blocks: 1}}]"))
	for _, where := range []string{"in Open", "in an attachment", "in its task"} {
		require.ErrorContains(t, errs[where], "a node has them; give one of the two its own keys with store.Under", where)
	}
}

func TestASimulatedLogNamesTheNodeTheAttachmentAndTheTime(t *testing.T) {
	var log bytes.Buffer
	defer slog.SetDefault(slog.Default())
	slog.SetDefault(slog.New(slog.NewTextHandler(&log, nil)))
	var logged time.Time
	program := tallyLedger().Attach("a", func(ctx context.Context, _ *registry.Scope, on attached) ([]mesh.Session, error) {
		err := env.Sleep(ctx, 3*time.Second)
		if on.Name == "node2" {
			logged = env.Now(ctx)
			on.Logger.InfoContext(ctx, "hello")
		}
		return nil, err
	})
	require.NoError(t, playTally(t, program, "steps: [{wait: 5s}]"))
	require.Regexp(t, "time="+logged.Format("2006-01-02T15:04:05")+`.* msg=hello node=node2 attachment=a simulated=3(\.\d+)?s`, log.String())
}

func TestMistakesAboutAttachmentsAreNamedBeforeTheRun(t *testing.T) {
	replaced := tallyLedger().Attach("a", doNothing)
	replaced.Open = tallyLedger().Open
	option := spec.Field{Name: "source", Kind: spec.Text}
	for mistake, program := range map[string]tallyProgram{
		"two attachments have the name a":                 tallyLedger().Attach("a", doNothing).Attach("a", doNothing),
		`the name of an attachment: "a/b"`:                tallyLedger().Attach("a/b", doNothing),
		`the options of the attachment a: field "source"`: tallyLedger().Attach("a", doNothing, option, option),
		"the option a.source is missing":                  tallyLedger().Attach("a", doNothing, option),
		"the attachment a is missing from the result":     replaced,
	} {
		require.ErrorContains(t, playTally(t, program, "steps: [heal]"), mistake)
	}
}

func TestAScenarioExpectsTheAnswerOfAQuery(t *testing.T) {
	const steps = "steps: [{tx: {add: {from: alice, name: x, by: 18446744073709551615}}}, %s{expect: {%s, within: 2s}}]"
	require.NoError(t, playTally(t, tallyLedger(), fmt.Sprintf(steps, `
 {expect: {query: tallies/x}}, {expect: {query: bank.balances/alice, value: 980}}, `,
		"query: tallies/x, value: {Sum: 18446744073709551615, Names: [x], Last: alice}")))
	for condition, failure := range map[string]string{
		"query: tallies/y": `node2: "tallies/y" has no value`,
		"query: tallies/x, value: {Sum: 18446744073709551614}": `node0 has {"Sum":18446744073709551615`,
		"query: tallies/x, value: {Last: bob}":                 "did not have the value",
		"query: tallies/x, value: {Names: [x, x]}":             "did not have the value",
		"query: tallies/x, value: {sum: null}":                 "did not have the value",
		"query: talies/x":                                      `query "talies/x": `,
		"query: [a]":                                           "line 3: query: want a key",
		"blocks: 1, value: 5":                                  "line 3: value: belongs to query",
	} {
		require.ErrorContains(t, playTally(t, tallyLedger(), fmt.Sprintf(steps, "", condition)), failure, condition)
	}
}
