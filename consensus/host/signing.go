package host

import (
	"context"
	"slices"
	"time"

	"github.com/synodkit/synod/consensus/host/internal/bodies"
	"github.com/synodkit/synod/consensus/host/internal/gate"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/dataflow"
)

const (
	signingBatchMax = 16 // concurrent calls of Config.Signer for facts
	signingRetry    = 250 * time.Millisecond
)

func (c *Config) hasKey() bool { return c.Sign != nil || c.Signer != nil }

// signFunc returns Signer or Sign, or nil without a key.
func (c *Config) signFunc() func(context.Context, []byte) ([]byte, error) {
	if c.Signer != nil || c.Sign == nil {
		return c.Signer
	}
	return func(_ context.Context, content []byte) ([]byte, error) { return c.Sign(content), nil }
}

// signingQueue holds a member's facts while an external signer works, so that the host never waits for
// it. To the protocol that is a delay of the network. A fact is given up only when it is outdated, since
// the rules send it once. The queue belongs to the host's task, except for run, and is nil without a signer.
type signingQueue struct {
	family *family
	gate   *gate.Gate
	sign   func(context.Context, []byte) ([]byte, error)

	waiting              []unsignedFact
	asked                int // so many of the first are with the signer
	contents, signatures stm.Var[[][]byte]
}

type unsignedFact struct {
	fact    *gate.Fact
	to      rule.Peer
	content string
}

func (q *signingQueue) add(f *gate.Fact, to rule.Peer) {
	content := string(q.family.Format.Content(f.Fact))
	if !slices.ContainsFunc(q.waiting, func(u unsignedFact) bool { return u.to == to && u.content == content }) {
		q.waiting = append(q.waiting, unsignedFact{f, to, content})
	}
}

// full reports whether at least a whole batch waits for the signer.
func (q *signingQueue) full() bool { return q != nil && len(q.waiting) >= signingBatchMax }

// has reports whether a fact of this member waits.
func (q *signingQueue) has(f *gate.Fact) bool {
	if q == nil {
		return false
	}
	content := string(q.family.Format.Content(f.Fact))
	return slices.ContainsFunc(q.waiting, func(u unsignedFact) bool { return u.content == content })
}

func (q *signingQueue) keepBodies(set *bodies.Set) {
	if q == nil {
		return
	}
	for _, u := range q.waiting {
		for _, hash := range u.fact.Signed.Bodies {
			if set.Get(hash) != nil {
				set.Need(hash)
			}
		}
	}
}

// request gives the signer the oldest facts, unless it is busy.
func (q *signingQueue) request(ctx context.Context) {
	if q == nil || q.asked > 0 || len(q.waiting) == 0 {
		return
	}
	q.asked = min(len(q.waiting), signingBatchMax)
	contents := make([][]byte, q.asked)
	for i := range contents {
		contents[i] = []byte(q.waiting[i].content)
	}
	q.contents.Store(ctx, contents)
}

// poll takes the answers to the last request, if they have come. Those that failed are nil.
func (q *signingQueue) poll(tx *stm.Tx) (signatures [][]byte) {
	if q != nil {
		if signatures = q.signatures.Get(tx); signatures != nil {
			q.signatures.Set(tx, nil)
		}
	}
	return signatures
}

// complete returns the facts that are now signed. An outdated fact may still help a slower peer, so it is
// dropped only if the signer fails or falls behind.
func (q *signingQueue) complete(signatures [][]byte) (signed []unsignedFact) {
	if signatures == nil {
		return nil
	}
	var rest []unsignedFact
	behind := len(q.waiting)-q.asked > signingBatchMax
	for i, u := range q.waiting {
		asked := i < q.asked
		switch {
		case asked && signatures[i] != nil:
			u.fact.Signature = signatures[i]
			signed = append(signed, u)
		case (asked || behind) && q.gate.Outdated(u.fact): // it is given up
		default:
			rest = append(rest, u)
		}
	}
	q.waiting, q.asked = rest, 0
	return signed
}

func (q *signingQueue) run(ctx context.Context) error {
	for {
		contents, err := stm.Query(ctx, func(tx *stm.Tx) [][]byte {
			contents := q.contents.Get(tx)
			tx.Check(contents != nil)
			q.contents.Set(tx, nil)
			return contents
		})
		if err != nil {
			return err
		}
		signatures, err := q.signAll(ctx, contents)
		if err != nil {
			return err
		}
		q.signatures.Store(ctx, signatures)
	}
}

func (q *signingQueue) signAll(ctx context.Context, contents [][]byte) (signatures [][]byte, err error) {
	err = dataflow.Run(ctx, func(ctx context.Context, g *dataflow.Graph) (err error) {
		each := make([]*dataflow.Value[[]byte], len(contents))
		for i, content := range contents {
			each[i] = dataflow.New(g, "signature", func(ctx context.Context) ([]byte, error) {
				if signature, err := q.sign(ctx, content); err == nil && signature != nil {
					return signature, nil
				}
				return nil, env.Sleep(ctx, signingRetry)
			})
		}
		signatures, err = dataflow.All(g, "signatures", each...).Wait(ctx)
		return err
	})
	return signatures, err
}
