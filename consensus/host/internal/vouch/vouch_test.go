package vouch

import (
	"bytes"
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/internal/snapshot"
)

func topic(self consensus.ID, domain string) *Topic {
	return NewTopic(Config{
		Domain: []byte(domain), NamesMax: 2, Self: self, Sign: func(_ context.Context, content []byte) ([]byte, error) { return content, nil },
		Verify: func(claims []consensus.Claim) []int {
			if bytes.Equal(claims[0].Content, claims[0].Signature) {
				return nil
			}
			return []int{0}
		},
	})
}

func TestEachMemberCountsOnceForAName(t *testing.T) {
	members, err := consensus.NewSet(consensus.Member{ID: "a", Weight: 1}, consensus.Member{ID: "b", Weight: 2}, consensus.Member{ID: "c", Weight: 4})
	require.NoError(t, err)
	var tally Tally
	offer := func(by *Topic, names ...snapshot.Name) {
		raw, err := by.Sign(t.Context(), names)
		require.NoError(t, err)
		o, weight := topic("", "ours").Verify(members, raw)
		tally.Add(o, weight, 5)
	}
	name := snapshot.Name{Index: 5}
	offer(topic("a", "ours"), name, name)
	offer(topic("b", "ours"), snapshot.Name{Index: 4}, name)
	offer(topic("c", "ours"), name, name, name)
	offer(topic("c", "theirs"), name)
	offer(topic("outsider", "ours"), name)
	require.Equal(t, Tally{{name, []consensus.ID{"a", "b"}, 3}}, tally)
}
