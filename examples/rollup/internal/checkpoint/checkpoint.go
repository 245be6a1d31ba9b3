package checkpoint

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/request"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// Answer has a certificate, or says why there is none. A caller never sees the text of a reply's error.
type Answer struct {
	Certificate Certificate
	Refusal     string
}

// Kind asks any node for the certificate of a block.
var Kind = request.Kind[chain.BlockNo, Answer]{
	Name: "certificate", Version: 1, QuestionBytes: 16, AnswerBytes: 32 << 10, Within: 10 * time.Second,
}

// cosignKind asks a sequencer for its signature of a block. An empty one is a refusal.
var cosignKind = request.Kind[chain.BlockNo, sign.Signature]{
	Name: "cosign", Version: 1, QuestionBytes: 16, AnswerBytes: 128, Within: 3 * time.Second,
}

type certifier struct {
	on      spec.Attached[kvledger.State, kvledger.Tx]
	cosigns *request.Endpoint[chain.BlockNo, sign.Signature]
}

// Start returns the sessions of both protocols, which work until s ends.
func Start(ctx context.Context, s *registry.Scope, on spec.Attached[kvledger.State, kvledger.Tx]) (_ []mesh.Session, err error) {
	c := &certifier{on: on}
	if c.cosigns, err = request.NewEndpoint(ctx, s, on.Network, cosignKind, c.cosign); err != nil {
		return nil, err
	}
	certificates, err := request.NewEndpoint(ctx, s, on.Network, Kind, c.certify)
	if err != nil {
		return nil, err
	}
	return []mesh.Session{c.cosigns.Session(), certificates.Session()}, nil
}

// finalBlock returns a block if it is final. It waits if that is the next one, since a correct peer may
// be a moment ahead of this node.
func (c *certifier) finalBlock(ctx context.Context, number chain.BlockNo) (chain.Tip, error) {
	final, err := stm.Query(ctx, func(tx *stm.Tx) chain.BlockNo {
		final := c.on.Node.Finalized(tx).BlockNo
		tx.Check(number != final+1)
		return final
	})
	if err != nil || number > final {
		return chain.Tip{}, fmt.Errorf("block %d is not final here", number)
	}
	header, err := c.on.Node.Chain().At(ctx, number)
	if err != nil {
		return chain.Tip{}, fmt.Errorf("this node does not have block %d", number)
	}
	return header.Tip(), nil
}

// cosign signs only final blocks, so a sequencer never signs two with one number.
func (c *certifier) cosign(ctx context.Context, _ p2p.PeerID, number chain.BlockNo) (sign.Signature, error) {
	block, err := c.finalBlock(ctx, number)
	if err != nil || c.on.Key.IsZero() {
		return nil, nil // anybody may ask, so a refusal is no error of this node
	}
	return domain(c.on.Genesis).SignContext(ctx, c.on.Key, signedBytes(block))
}

// certify asks the sequencers at once, and returns as soon as enough have signed.
func (c *certifier) certify(ctx context.Context, _ p2p.PeerID, number chain.BlockNo) (Answer, error) {
	block, err := c.finalBlock(ctx, number)
	if err != nil {
		return Answer{Refusal: err.Error()}, nil
	}
	sequencers, err := stm.Query(ctx, c.on.Node.ValidatorPeers)
	if err != nil {
		return Answer{}, err
	}
	certificate := Certificate{Block: block, Signatures: map[sign.PublicKey]sign.Signature{}}
	enough := func(from p2p.PeerID, signature sign.Signature) bool {
		for key, peer := range sequencers {
			if peer == from && len(signature) > 0 {
				certificate.Signatures[key] = signature
			}
		}
		return certificate.Valid(c.on.Genesis)
	}
	peers := slices.Compact(slices.Sorted(maps.Values(sequencers)))
	if c.cosigns.Quorum(ctx, peers, number, enough, nil) != nil {
		signed, all := len(certificate.Signatures), len(c.on.Genesis.Keys)
		return Answer{Refusal: fmt.Sprintf("only %d of %d sequencers have signed", signed, all)}, nil
	}
	return Answer{Certificate: certificate}, nil
}
