package service

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/host"
)

// Only a signed approval changes anything, and no change leaves invalid members. With resign, the
// named voter is faulty and signs whatever the input holds.
func FuzzApproval(f *testing.F) {
	r, keys := &blockRoster{settings: &settings{traits: host.Traits{Byzantine: true}}, applier: new(applier)}, map[ID]sign.PrivateKey{}
	var all []Member
	for i := range byte(4) {
		key := sign.KeyFromSeed([32]byte{i})
		keys[IDOf(key.Public())], all = key, append(all, Member{ID: IDOf(key.Public())})
	}
	sortMembers(all)
	before := func() membership { // one approval completes a change of two voters
		return membership{Members: []Member{all[0], all[1], {ID: all[2].ID, Learner: true}}, Departed: []ID{"gone"}}
	}
	signed := func(a approval) []byte {
		if _, content, err := a.digests(); err == nil && !keys[a.Voter].IsZero() {
			a.Signature = r.approvalDomain().Sign(keys[a.Voter], content)
		}
		raw, _ := chain.Marshal(a) // empty after an error
		return raw
	}
	for _, c := range []parsedChange{{}, {Add: all[3:], Remove: []ID{all[1].ID, "gone"}}, {Promote: []ID{all[2].ID}, Demote: []ID{all[0].ID}}} {
		for _, caughtUp := range []bool{false, true} {
			raw := signed(approval{Serial: 1, Change: c, CaughtUp: caughtUp, Voter: all[0].ID})
			_, result := r.applyApproval(before(), raw)
			require.NotEmpty(f, result, "%+v", c)
			f.Add(raw, caughtUp)
			forged := append(raw[:len(raw)-1:len(raw)-1], raw[len(raw)-1]^1)
			f.Add(forged, false)
		}
	}
	f.Fuzz(func(t *testing.T, raw []byte, resign bool) {
		var a approval
		if chain.Unmarshal(raw, &a) == nil && resign {
			raw = signed(a)
		}
		given := before()
		after, result := r.applyApproval(given, raw)
		require.Equal(t, before(), given, "a membership is immutable")
		if len(result) == 0 {
			require.Equal(t, before(), after)
			return
		}
		var genuine approval
		require.NoError(t, chain.Unmarshal(signed(a), &genuine))
		require.True(t, hasMember(all[:2], a.Voter))
		if !resign {
			require.Equal(t, genuine.Signature, a.Signature)
		}
		require.NotEmpty(t, votersOf(after.Members))
		require.LessOrEqual(t, len(after.Members), membersMax)
		for i, m := range after.Members {
			require.NoError(t, second(publicKeyOf(m.ID)))
			require.True(t, i == 0 || after.Members[i-1].ID < m.ID, "the members are sorted and distinct")
		}
		require.NoError(t, second(chain.Marshal(after)), "a replica stops if it cannot store the members")
		_, result = r.applyApproval(after, raw)
		require.Empty(t, result, "a replay")
	})
}
