package hosted_test

import (
	"bytes"
	"context"
	"errors"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/cbor"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/algorand"
	"github.com/synodkit/synod/consensus/bullshark"
	"github.com/synodkit/synod/consensus/gasper"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/icc"
	"github.com/synodkit/synod/consensus/jolteon"
	"github.com/synodkit/synod/consensus/modsmart"
	"github.com/synodkit/synod/consensus/mysticeti"
	"github.com/synodkit/synod/consensus/smartbft"
	"github.com/synodkit/synod/consensus/snowman"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/stm"
)

// misdater is a validator that is correct until it is activated.
type misdater struct {
	active *stm.Var[bool]
	skip   chain.Slot // its payloads have the slot after their parent's, plus this
	mute   bool       // under Tendermint, it casts no vote that would wake the others
	txs    [][]byte   // of each batch

	tree    *node.Tree
	payload []byte // the last that it has misdated
}

type tampered[S any] struct {
	host.Family[S]
	m *misdater
}

func tamper[S any](f host.Family[S], m *misdater) host.Protocol { return tampered[S]{f, m} }

func (t tampered[S]) New(c host.Config) (*host.Replica, error) { return t.Family.New(t.m.configure(c)) }

// misdater replaces the engine of a node that has not started yet.
func (c *cluster) misdater(i int) *misdater {
	m := &misdater{active: stm.NewVar(false)}
	p := map[string]host.Protocol{
		"tendermint": tamper(tendermint.Protocol(), m), "jolteon": tamper(jolteon.Protocol(), m),
		"modsmart": tamper(modsmart.Protocol(), m), "smartbft": tamper(smartbft.Protocol(), m),
		"algorand": tamper(algorand.Protocol(), m), "icc": tamper(icc.Protocol(), m),
		"snowman": tamper(snowman.Protocol(), m), "gasper": tamper(gasper.Protocol(), m),
		"mysticeti": tamper(mysticeti.Protocol(), m), "bullshark": tamper(bullshark.Protocol(), m),
	}[c.name]
	c.At[i].Engine = func(h hosted.Config) (*node.Engine, error) {
		e, err := hosted.New(p, h)
		c.NoError(err)
		run := e.Run
		e.Run = func(ctx context.Context, t *node.Tree) error {
			m.tree = t
			return run(ctx, t)
		}
		return e, nil
	}
	return m
}

func (m *misdater) configure(c host.Config) host.Config {
	correct := c
	c.Work = func(tx *stm.Tx) bool { return m.active.Get(tx) || correct.Work(tx) }
	c.Sign = nil
	c.Signer = func(_ context.Context, content []byte) ([]byte, error) {
		if m.mute && content[0] != byte(tendermint.Proposal) {
			return nil, errors.New("silent")
		}
		return correct.Sign(content), nil
	}
	if batches, merges := c.App.(batchesApp); merges {
		c.App = misdatedBatches{batches, m}
	} else {
		c.App = misdatedBlocks{c.App.(blocksApp), m}
	}
	return c
}

type blocksApp interface {
	consensus.App
	host.Speculator
	host.EpochEnder
	host.Archive
	host.Persistent
}

type misdatedBlocks struct {
	blocksApp
	*misdater
}

func (a misdatedBlocks) Prepare(ctx context.Context, height uint64, room int) ([]byte, error) {
	if !a.active.Load(ctx) {
		return a.blocksApp.Prepare(ctx, height, room)
	}
	return a.PrepareOn(ctx, nil, room)
}

func (a misdatedBlocks) PrepareOn(ctx context.Context, pending [][]byte, room int) ([]byte, error) {
	payload, err := a.blocksApp.PrepareOn(ctx, pending, room)
	if err != nil || !a.active.Load(ctx) {
		return payload, err
	}
	parent := stm.Peek(ctx, a.tree.Tip)
	if len(pending) > 0 {
		last, _ := chain.DecodeBlock(pending[len(pending)-1])
		parent = last.Header.Tip()
	}
	b, err := a.tree.MakeOn(ctx, parent.Point.Hash, parent.Point.Slot+1+a.skip)
	if err != nil {
		return nil, err
	}
	a.payload = b.Bytes()
	return a.payload, nil
}

func (a misdatedBlocks) Validate(ctx context.Context, height uint64, payload []byte) error {
	if bytes.Equal(payload, a.payload) {
		return nil
	}
	return a.blocksApp.Validate(ctx, height, payload)
}

func (a misdatedBlocks) ValidateOn(ctx context.Context, pending [][]byte, payload []byte) error {
	if bytes.Equal(payload, a.payload) {
		return nil
	}
	return a.blocksApp.ValidateOn(ctx, pending, payload)
}

type batchesApp interface {
	blocksApp
	host.AuthorMerger
	host.SlotMerger
}

type misdatedBatches struct {
	batchesApp
	*misdater
}

func (a misdatedBatches) Prepare(ctx context.Context, height uint64, room int) ([]byte, error) {
	if !a.active.Load(ctx) {
		return a.batchesApp.Prepare(ctx, height, room)
	}
	tip, err := stm.Query(ctx, a.tree.Tip)
	a.payload = cbor.AppendUint(nil, uint64(tip.Point.Slot+1+a.skip))
	for _, tx := range a.txs {
		a.payload = cbor.AppendBytes(a.payload, tx)
	}
	return a.payload, err
}

func (a misdatedBatches) Validate(ctx context.Context, height uint64, payload []byte) error {
	if bytes.Equal(payload, a.payload) {
		return nil
	}
	return a.batchesApp.Validate(ctx, height, payload)
}
