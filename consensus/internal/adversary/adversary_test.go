package adversary_test

import (
	"bytes"
	"context"
	"crypto/sha512"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/adversary"
	"github.com/synodkit/synod/consensus/jolteon"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/scenario"
	"github.com/synodkit/synod/store"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func sign(id consensus.ID, content []byte) []byte {
	sum := sha512.Sum512(append([]byte(id), content...))
	return sum[:]
}

func verify(claims []consensus.Claim) (bad []int) {
	for i, c := range claims {
		if !bytes.Equal(c.Signature, sign(c.Author, c.Content)) {
			bad = append(bad, i)
		}
	}
	return bad
}

func subject(p host.Protocol) adversary.Subject {
	return adversary.Subject{Protocol: p, Identity: func(member int, _ time.Time) host.Config {
		id := assure.ID(member)
		return host.Config{Self: id, Sign: func(content []byte) []byte { return sign(id, content) }, Verify: verify}
	}}
}

func TestCorrectProtocolsPass(t *testing.T) {
	runs := map[string]func(uint64) *sim.Report{"raft": subject(raft.Protocol()).Terms}
	for name, s := range map[string]adversary.Subject{"jolteon": subject(jolteon.Protocol()), "tendermint": subject(tendermint.Protocol())} {
		runs[name+" rounds"], runs[name+" proofs"], runs[name+" quorums"] = s.Rounds, s.Proofs, s.Quorums
		runs[name+" leaders"], runs[name+" slow"] = s.Leaders, s.Slow
	}
	for name, run := range runs {
		_, err := scenario.Seeds(long.Seeds(2, 1000), run)
		require.NoError(t, err, name)
	}
}

// headCount is a Tendermint that counts members instead of their weights.
func headCount() host.Protocol {
	edit := func(e host.Epoch) host.Epoch {
		var members []consensus.Member
		for _, m := range e.Members.Members() {
			members = append(members, consensus.Member{ID: m.ID, Weight: 1})
		}
		e.Members, _ = consensus.NewSet(members...)
		return e
	}
	f, genuine := tendermint.Protocol(), tendermint.Protocol()
	f.Table = func(e host.Epoch) rule.Table[*tendermint.Machine] { return genuine.Table(edit(e)) }
	f.VerifyDecision = func(e host.Epoch, d host.Decide, c host.Certificate) error {
		return genuine.VerifyDecision(edit(e), d, c)
	}
	return f
}

// unsynced is a disk that acknowledges writes from its cache.
type unsynced struct{ store.Store }

func (u unsynced) Apply(ctx context.Context, b *store.Batch, _ store.Durability) (*store.Ticket, error) {
	return u.Store.Apply(ctx, b, store.Queued)
}

// With votes sent to the next leader, a faulty one drops its predecessor's block by design. In some runs
// it does so only under the attack.
func TestDiscardedVotesDeposeNobody(t *testing.T) {
	for seed := range uint64(12) {
		require.NoError(t, subject(jolteon.LeaderVotes.Protocol()).Leaders(seed).Err, "seed %d", seed)
	}
}

// These flaws need no change to the sources. Command plant has those that do.
func TestEachSimulationCanFail(t *testing.T) {
	long.SkipUnlessWide(t)
	credulous := jolteon.Protocol()
	credulous.VerifyDecision = func(e host.Epoch, d host.Decide, c host.Certificate) error {
		_ = jolteon.Protocol().VerifyDecision(e, d, c)
		return nil
	}
	boastful := tendermint.Protocol() // it claims to tolerate one Byzantine member of three
	boastful.Traits.Quorum = consensus.Majority
	boastful.Traits.Witness = consensus.Majority
	impatient, forgetful := subject(tendermint.Protocol()), subject(raft.Protocol())
	impatient.Configure = func(_ int, c *host.Config) { c.Pace = consensus.Pacemaker{First: time.Second, Max: time.Second} }
	forgetful.Configure = func(_ int, c *host.Config) { c.Store = unsynced{c.Store} }
	for name, c := range map[string]struct {
		run  func(uint64) *sim.Report
		want error
	}{
		"proofs":  {subject(credulous).Proofs, adversary.ErrForged},
		"quorums": {subject(headCount()).Quorums, adversary.ErrQuorum},
		"leaders": {subject(boastful).Leaders, adversary.ErrDeposed},
		"slow":    {impatient.Slow, assure.ErrNoProgress},
		"rounds":  {subject(boastful).Rounds, assure.ErrNoProgress},
		"terms":   {forgetful.Terms, assure.ErrDisagreement},
	} {
		t.Run(name, func(t *testing.T) {
			for seed := uint64(0); !errors.Is(c.run(seed).Err, c.want); seed++ {
				require.Less(t, seed, uint64(30), "%v is not found", c.want)
			}
		})
	}
}
