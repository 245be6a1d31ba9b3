package scenarios_test

import (
	"crypto/sha256"
	"encoding/hex"
	"testing"
)

// Members of both releases must vouch for the same snapshot, so these answers are those of b2de3a6.
func TestSnapshotAnswersKeepTheirReleasedBytes(t *testing.T) {
	withToys(t, chainedToy(), func(n *toyNet) {
		x := n.nodes[0]
		x.config.App, x.config.SnapshotEvery = aheadStreamedToyApp{aheadToyApp{x.app}}, 1
		n.start(0, 1, 2)
		n.reach(1, 0)
		all := sha256.New()
		ask := func(request []byte) []byte {
			answer, err := x.ServeSnapshot(n.ctx, "", request)
			n.NoError(err)
			n.NotEmpty(answer)
			all.Write(answer)
			return answer
		}
		ask([]byte{1, 16: 1})                      // the offer
		ask([]byte{1, 16: 2})                      // the state digests
		id := sha256.Sum256(ask(make([]byte, 50))) // the manifest
		ask(append([]byte{17: 1}, id[:]...))       // the first chunk
		n.Equal("2cb23f3aa2b51ac6e160efbb8855d0d31ff3cfa8691ea280ee410381654bd03e", hex.EncodeToString(all.Sum(nil)))
	})
}
