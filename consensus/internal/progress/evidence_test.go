package progress

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

// doubleVoter speaks for member 3, whose replica only follows. It copies the votes of member 0.
type doubleVoter struct {
	cluster
	protocol string
	sign     func([]byte) []byte
	contents map[string][]byte // of member 0, by signature
	bodies   [][]byte          // the hashes of all that were built
	cursor   uint64
}

func newDoubleVoter(p host.Protocol, changes consensus.Weight) *doubleVoter {
	d := &doubleVoter{contents: map[string][]byte{}}
	d.protocol, _ = p.Describe()
	d.weights = func(applied uint64) []consensus.Weight {
		return []consensus.Weight{1000, 1000, 1000, 1 + changes*consensus.Weight(applied%2)}
	}
	d.configure = func(node int, c *host.Config) {
		c.Events = func(_ context.Context, e host.Event) {
			if e.Kind == host.EventBuilt {
				d.bodies = append(d.bodies, e.Body[:])
			}
		}
		switch sign := c.Sign; node {
		case 0:
			c.Sign = func(content []byte) []byte {
				d.contents[string(sign(content))] = bytes.Clone(content)
				return sign(content)
			}
		case 3:
			d.sign, c.VoteFrom = sign, 1<<40
		}
	}
	return d
}

// next waits for a vote of member 0. It returns the same vote by member 3, and one for another body.
func (d *doubleVoter) next() (pair [2][]byte, err error) {
	for pair[0] == nil && err == nil {
		var facts []host.Signed
		d.cursor, err = stm.Query(d.ctx, func(tx *stm.Tx) (next uint64) {
			facts, next = d.Replica(tx, 0).Feed(tx, d.cursor)
			tx.Check(len(facts) > 0)
			return next
		})
		for _, f := range facts {
			end := len(f.Raw) - 64
			content, unsigned := d.contents[string(f.Raw[end:])], bytes.Clone(f.Raw[:end])
			i := slices.IndexFunc(d.bodies, func(hash []byte) bool { return bytes.Contains(content, hash) })
			if i < 0 || len(f.Bodies) > 0 {
				continue
			}
			author := unsigned[9:]
			if d.protocol == "tendermint" {
				author = unsigned[end-2:]
			}
			binary.BigEndian.PutUint16(author, 3)
			for k, body := range [][]byte{d.bodies[i], bytes.Repeat([]byte{7}, 32)} {
				pair[k] = append(bytes.ReplaceAll(unsigned, d.bodies[i], body), d.sign(bytes.ReplaceAll(content, d.bodies[i], body))...)
			}
		}
	}
	return pair, err
}

func (d *doubleVoter) tell(node int, fact []byte) error {
	return stm.Do(d.ctx, func(tx *stm.Tx) error { return d.Replica(tx, node).Receive(tx, "test", fact) })
}

func TestSplitVotesReachTheApplication(t *testing.T) {
	each(t, withVotes, func(t *testing.T, p host.Protocol) {
		d := newDoubleVoter(p, 0)
		d.run(t, p, func() error {
			for err := env.Sleep(d.ctx, 200*time.Millisecond); d.height() < 40 && len(d.faulty) == 0; {
				pair, failure := d.next()
				if err = errors.Join(err, failure, d.tell(0, pair[0]), d.tell(1, pair[0]), d.tell(2, pair[1])); err != nil {
					return err
				}
			}
			return nil
		})
		require.Equal(t, []consensus.Member{{ID: assure.ID(3), Weight: 1}}, d.faulty)
	})
}

// One replica gets the second vote three epochs late, and again once the evidence is decided.
func TestLateEvidenceIsDecidedOnceAcrossChanges(t *testing.T) {
	each(t, withVotes, func(t *testing.T, p host.Protocol) {
		d := newDoubleVoter(p, 1)
		d.run(t, p, func() error {
			pair, err := d.next()
			return errors.Join(err, d.tell(2, pair[0]), d.Reach(d.ctx, 3), d.tell(2, pair[1]), d.Reach(d.ctx, 7),
				d.tell(1, pair[0]), d.tell(1, pair[1]), d.Reach(d.ctx, 14))
		})
		require.Len(t, d.faulty, 1)
		require.Equal(t, assure.ID(3), d.faulty[0].ID)
	})
}
