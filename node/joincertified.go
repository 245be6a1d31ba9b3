package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/node/light"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/request"
	"github.com/synodkit/synod/p2p/statesync"
)

type (
	certificateQuestion struct {
		_          struct{} `cbor:",toarray"`
		Transition bool
		Height     uint64
	}
	certificateAnswer struct {
		_           struct{} `cbor:",toarray"`
		Certificate []byte   // empty if there is none
		Base        uint64   // the responder's oldest block
	}
)

func certificateProtocol() request.Kind[certificateQuestion, certificateAnswer] {
	return request.Kind[certificateQuestion, certificateAnswer]{
		Name: "certificate", Version: 1, QuestionBytes: 16, AnswerBytes: light.CertificateBytesMax + 32, Within: time.Minute,
	}
}

// peerSource is a peer as a light.Source.
type peerSource struct {
	request.Asker[certificateQuestion, certificateAnswer]
}

func (p peerSource) Certificate(_ context.Context, height chain.BlockNo) (light.Certificate, error) {
	return p.get(certificateQuestion{Height: uint64(height)})
}

func (p peerSource) Transition(_ context.Context, after chain.BlockNo) (light.Certificate, error) {
	return p.get(certificateQuestion{Transition: true, Height: uint64(after)})
}

func (p peerSource) get(q certificateQuestion) (light.Certificate, error) {
	a, err := p.Ask(q)
	if err == nil && len(a.Certificate) == 0 {
		err = fmt.Errorf("%w: at height %d", light.ErrNotFound, q.Height)
	}
	if err != nil {
		return light.Certificate{}, err
	}
	return light.DecodeCertificate(a.Certificate)
}

// joinCertified runs a light client against a peer, and takes the state of a verified block.
func (j *joiner) joinCertified(ctx context.Context, peer p2p.PeerID) (at chain.Tip, err error) {
	if err := j.certificates.Clear(ctx); err != nil {
		return at, ownFailure(err)
	}
	err = j.links.initiate(ctx, peer, certificateProtocol().Protocol(), func(ctx context.Context, c p2p.Conn) error {
		source := peerSource{certificateProtocol().Start(ctx, c)}
		defer func() { _ = source.Close() }() // its error has been returned
		client, err := light.New(light.Config{
			Genesis: j.cfg.Genesis, Verifier: j.cfg.Engine.Finality.Verifier, Source: source,
			Verified: func(ctx context.Context, t light.Certificate) error {
				if key := j.cfg.Engine.Key; !key.IsZero() && (ledger.Epoch{Validators: t.Next}).WeightOf(key.Public()) > 0 {
					return ownFailure(fmt.Errorf("%w: this node's key became a validator at block %d and may have voted, "+
						"so it must replay the chain or use node/recovery", j.notJoined(), t.Height()))
				}
				return ownFailure(j.certificates.PutTransition(ctx, t))
			},
		})
		if err != nil {
			return err
		}
		if _, err := client.Verify(ctx, 0); err != nil { // first, as it may take longer than a snapshot lasts
			return err
		}
		check := func(_ context.Context, h *chain.Header) error {
			return p2p.Unproven(j.view.chainConfig().CheckHeader(h))
		}
		at, err = j.fetchState(ctx, peer, statesync.Config{Check: check}, func(s chain.Snapshot) error {
			return j.certify(ctx, client, s.After.Header)
		})
		return err
	})
	if err != nil && ctx.Err() == nil {
		err = errors.Join(err, ownFailure(j.certificates.Clear(ctx)))
	}
	return at, err
}

// certify verifies the block of a snapshot, and stores its certificate for the engine.
func (j *joiner) certify(ctx context.Context, client *light.Client, h *chain.Header) error {
	c, err := client.Verify(ctx, h.BlockNo())
	if err != nil {
		return err
	}
	if c.Block.Header.Hash() != h.Hash() {
		return fmt.Errorf("%w: the snapshot is of block %v, but %v was decided", light.ErrForged, h, c.Block.Header)
	}
	by, _ := client.TrustAt(h.BlockNo())
	got, want := ledger.Epoch{Validators: by.Validators}.SetHash(), j.cfg.JoinValidators
	if j.pinned() && got != want {
		return fmt.Errorf("%w: block %v was decided by the set %x, Config.JoinValidators is %x", ledger.ErrValidators, h, got[:], want[:])
	}
	return ownFailure(j.certificates.PutCheckpoint(ctx, c))
}
