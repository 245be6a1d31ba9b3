package tendermint

import (
	"bytes"
	"context"
	"crypto/sha512"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/sim/simnode"
	"github.com/synodkit/synod/stm"
)

// rig simulates the last of four validators. The test plays the other three.
type rig struct {
	*require.Assertions
	ctx      context.Context
	config   host.Config
	app      *rigApp
	disk     *simdisk.Disk
	machine  *simnode.Node
	replica  *host.Replica
	blamed   []error
	verified int
}

const rigSelf = 3

// The layout of the store, and sizes at which the host changes its behaviour.
const (
	keyGenesis  = "tendermint/genesis"
	keyDecision = "tendermint/decision/"
	keyJournal  = "tendermint/journal/"
	keyChunk    = "tendermint/local/c"

	partBytes = 4 << 20
	recentMax = 8
	feedMax   = 3 * 64 // facts of two periods, and some repetitions
)

type rigApp struct {
	nothing
	prepared        int
	state, restored []byte
}

func (a *rigApp) Prepare(context.Context, uint64, int) ([]byte, error) {
	a.prepared++
	return fmt.Append(nil, a.prepared), nil
}

func (a *rigApp) Snapshot(context.Context) (consensus.Snapshot, error) {
	return consensus.Snapshot{Data: a.state}, nil
}

func (a *rigApp) Restore(_ context.Context, s consensus.Snapshot) error {
	a.restored = s.Data
	return nil
}

func rigSign(id consensus.ID, content []byte) []byte {
	sum := sha512.Sum512(append([]byte(id), content...))
	return sum[:]
}

func withRig(t *testing.T, test func(r *rig)) {
	t.Helper()
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		r := &rig{
			Assertions: require.New(t), ctx: ctx, app: new(rigApp),
			disk: simdisk.New(simdisk.Config{}), machine: simnode.New(ctx, "validator", simnode.Clock{}),
		}
		self := fourEqual().At(rigSelf).ID
		r.config = host.Config{
			Members: fourEqual().Members(), Self: self, App: r.app,
			Sign: func(content []byte) []byte { return rigSign(self, content) },
			Verify: func(claims []consensus.Claim) (bad []int) {
				r.verified += len(claims)
				for i, c := range claims {
					if !bytes.Equal(c.Signature, rigSign(c.Author, c.Content)) {
						bad = append(bad, i)
					}
				}
				return bad
			},
			Blame: func(_ context.Context, _ string, err error) { r.blamed = append(r.blamed, err) },
		}
		test(r)
		return r.machine.Crash(ctx)
	}).Err)
}

// start kills the validator if it runs, and starts it with the present configuration.
func (r *rig) start() {
	r.NoError(r.machine.Crash(r.ctx))
	r.NoError(r.disk.Kill(r.ctx))
	var err error
	r.config.Store, err = r.disk.Open(r.ctx)
	r.NoError(err)
	r.replica, err = Protocol().New(r.config)
	r.NoError(err)
	r.NoError(r.machine.Start(r.ctx, r.replica.Run))
	r.sleep(time.Millisecond)
}

func (r *rig) sleep(d time.Duration) { r.NoError(env.Sleep(r.ctx, d)) }

func rigQuery[T any](r *rig, f func(*stm.Tx) T) T {
	v, err := stm.Query(r.ctx, f)
	r.NoError(err)
	return v
}

func (r *rig) height() int  { return int(rigQuery(r, r.replica.Height)) }
func (r *rig) ended() error { return rigQuery(r, r.machine.Err) }

func (r *rig) receive(raws ...[]byte) {
	for _, raw := range raws {
		r.NoError(stm.Do(r.ctx, func(tx *stm.Tx) error { return r.deliver(tx, raw) }))
		r.sleep(time.Millisecond)
	}
}

// deliver hands over the bytes of a Decision, or of a Message with its block.
func (r *rig) deliver(tx *stm.Tx, raw []byte) error {
	switch {
	case isDecision(raw):
		return r.replica.ReceiveDecision(tx, "peer", raw)
	case len(raw) >= headBytes && Kind(raw[0]) == Proposal:
		return r.replica.Receive(tx, "peer", raw[:headBytes], raw[headBytes:])
	}
	return r.replica.Receive(tx, "peer", raw)
}

// own returns the messages of the validator that a new connection gets from the feed.
func (r *rig) own() [][]byte { return r.feed(func(author int) bool { return author == rigSelf }) }

// relayed is like own for the messages of the others.
func (r *rig) relayed() [][]byte { return r.feed(func(author int) bool { return author != rigSelf }) }

// feed returns some authors' messages. A proposal has its block, if the validator can serve that.
func (r *rig) feed(wanted func(author int) bool) [][]byte {
	return rigQuery(r, func(tx *stm.Tx) (raws [][]byte) {
		facts, _ := r.replica.Feed(tx, 0)
		for _, f := range facts {
			if wanted(authorOf(f.Raw)) {
				block, _ := r.replica.Body(tx, chain.Hash(decodeContent(f.Raw).Value))
				if len(f.Bodies) == 0 {
					block = nil
				}
				raws = append(raws, slices.Concat(f.Raw, block))
			}
		}
		return raws
	})
}

// keys counts the stored keys with a prefix.
func (r *rig) keys(prefix string) (n int) {
	for _, err := range r.config.Store.Scan([]byte(prefix), []byte(prefix+"\xff")) {
		r.NoError(err)
		n++
	}
	return n
}

// rigBlock returns the block of a height in a chain of empty blocks.
func rigBlock(h Height) []byte {
	if h == 1 {
		return Block{Height: 1}.Bytes()
	}
	return Block{Height: h, Prev: valueOf(rigBlock(h - 1)), State: chain.HashOf(nil)}.Bytes()
}

// rigMessages returns a message of each author for a block, or for nil.
func rigMessages(k Kind, h Height, round Round, block []byte, authors ...int) (raws [][]byte) {
	for _, author := range authors {
		m := Message{Kind: k, Height: h, Round: round, ValidRound: NoRound, Author: author}
		if block != nil {
			m.Value = valueOf(block)
		}
		if k == Proposal {
			m.Block = block
		}
		m.Signature = rigSign(fourEqual().At(author).ID, m.Content())
		raws = append(raws, m.Bytes())
	}
	return raws
}

func rigDecision(h Height, block []byte, signers ...int) []byte {
	d := Decision{Height: h, Block: block, Certificate: consensus.Certificate{Signers: signers}}
	for _, raw := range rigMessages(Precommit, h, 0, block, signers...) {
		d.Certificate.Signatures = append(d.Certificate.Signatures, signatureOf(raw))
	}
	return d.Bytes()
}

// advance has the other three decide up to a height.
func (r *rig) advance(to Height) {
	for h := Height(r.height() + 1); h <= to; h++ {
		r.receive(rigDecision(h, rigBlock(h), 0, 1, 2))
	}
}

// votes reports whether the validator prevotes at its height when no proposal comes.
func (r *rig) votes() bool {
	r.sleep(2 * time.Second)
	for _, raw := range r.own() {
		if m := decodeContent(raw); m.Kind == Prevote && int(m.Height) == r.height()+1 {
			return true
		}
	}
	return false
}
