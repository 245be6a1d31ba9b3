//go:build wide

package growth

import (
	"context"
	"iter"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/light"
	"github.com/synodkit/synod/node/light/lighthttp"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/request"
)

type (
	offerQuestion struct {
		_              struct{} `cbor:",toarray"`
		Kind           uint8
		Height, Number uint64
	}
	offerAnswer struct {
		_           struct{} `cbor:",toarray"`
		Found, Busy bool
		Block       chain.Hash
		Bytes       uint64
		Items       [][]byte
	}
)

const (
	askPart  = 0
	askOffer = 2
)

// ask puts a question to node 0, in a session that lasts no longer than patience.
func ask(c *cluster, from node.Network, q offerQuestion, patience time.Duration) (offerAnswer, error) {
	kind := request.Kind[offerQuestion, offerAnswer]{Name: "snapshot-parts", Version: 1, QuestionBytes: 32, AnswerBytes: 128, Within: time.Minute}
	ctx, cancel := env.WithTimeout(c.Ctx, patience)
	defer cancel()
	stream, err := from.Open(ctx, nodetest.ID(0), kind.Protocol().ID())
	c.Must(err)
	asker := kind.Start(ctx, p2p.Conn{Peer: nodetest.ID(0), Stream: stream})
	defer func() { _ = asker.Close() }() // Ask reports failures
	return asker.Ask(q)
}

func TestEndedSessionsHoldNoPlaceDuringAPass(t *testing.T) {
	var answer offerAnswer
	var err error
	simulate(t, "tendermint", 1, application{}, func(c *cluster) {
		networks := map[int]node.Network{}
		c.BeforeStart = func(i int, cfg *config) {
			networks[i] = cfg.Network
			cfg.Encode = func(kvledger.State) iter.Seq[[]byte] {
				return func(yield func([]byte) bool) {
					for range 20 {
						if env.Sleep(c.Ctx, time.Second) != nil || !yield([]byte{0}) {
							return
						}
					}
				}
			}
		}
		c.Start(0, 1)
		c.Reach(30, 0, 1)
		for range 4 {
			_, _ = ask(c, networks[1], offerQuestion{Kind: askOffer}, time.Second) // it gives up
		}
		answer, err = ask(c, networks[1], offerQuestion{Kind: askOffer}, time.Minute)
	})
	require.NoError(t, err)
	require.Equal(t, offerAnswer{Found: true, Items: answer.Items}, answer)
}

// countingSource replaces one method of the source that it embeds, as a cache would.
type countingSource struct {
	lighthttp.Source
	transitions int
}

func (s *countingSource) Transition(ctx context.Context, after chain.BlockNo) (light.Certificate, error) {
	s.transitions++
	return s.Source.Transition(ctx, after)
}

func TestPagesDoNotBypassAWrapper(t *testing.T) {
	var source countingSource
	simulate(t, "tendermint", 1, restaking(), func(c *cluster) {
		c.Start(0)
		c.Reach(10, 0)
		transport := &directTransport{Handler: lighthttp.Handler(c.Node(0))}
		source.Source = lighthttp.Source{URL: "http://localhost", Client: &http.Client{Transport: transport}}
		verifier, err := light.NewVerifier(tendermint.Protocol(), c.Genesis)
		c.Must(err)
		client, err := light.New(light.Config{Genesis: c.Genesis, Verifier: verifier, Source: &source, TrustPeriod: light.Forever})
		c.Must(err)
		_, err = client.Verify(c.Ctx, 0)
		c.Must(err)
	})
	require.Positive(t, source.transitions)
}
