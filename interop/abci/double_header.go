package abci

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"

	typespb "github.com/cometbft/cometbft/api/cometbft/types/v1"
	cometkeys "github.com/cometbft/cometbft/crypto/ed25519"
	"github.com/cometbft/cometbft/types"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/store"
)

const precommitBytesMax = 512

var errFalseEvidence = errors.New("the evidence is false")

// doubleHeader shows that a key has signed two headers for one height. Their rounds do not matter: a
// light client accepts any, and a correct validator signs only the decided block.
type doubleHeader struct {
	_             struct{} `cbor:",toarray"`
	Key           sign.PublicKey
	Height        int64
	First, Second []byte // precommits in protobuf
}

func newDoubleHeader(key sign.PublicKey, first, second *typespb.Vote) doubleHeader {
	return doubleHeader{Key: key, Height: first.Height, First: encodePrecommit(first), Second: encodePrecommit(second)}
}

// encodePrecommit keeps only the signature, what it covers, and the extension: see signedBefore.
func encodePrecommit(v *typespb.Vote) []byte {
	signed := typespb.Vote{Type: v.Type, Height: v.Height, Round: v.Round, BlockID: v.BlockID, Timestamp: v.Timestamp, Signature: v.Signature}
	signed.Extension = v.Extension
	raw, _ := signed.Marshal() // it fails on a time that cannot be signed, and verifyPrecommit then does too
	return raw
}

func (r *rules) verifyPrecommit(d doubleHeader, raw []byte) (v typespb.Vote, _ error) {
	if len(raw) > precommitBytesMax {
		return v, fmt.Errorf("a precommit of %d bytes, limit is %d", len(raw), precommitBytesMax)
	}
	if err := v.Unmarshal(raw); err != nil {
		return v, err
	}
	if _, err := types.BlockIDFromProto(&v.BlockID); err != nil { // VoteSignBytes would panic
		return v, err
	}
	if v.Type != types.PrecommitType || v.Height != d.Height || len(v.BlockID.Hash) == 0 {
		return v, fmt.Errorf("a vote is no precommit for a header at height %d", d.Height)
	}
	if !cometkeys.PubKey(d.Key[:]).VerifySignature(types.VoteSignBytes(r.genesis.request.ChainId, &v), v.Signature) {
		return v, sign.ErrSignature
	}
	return v, nil
}

// verifyDoubleHeader does not check that the key was a validator's. Signatures from before the last
// restore of all nodes are no evidence, since a correct validator may have lost its record of them.
func (ev *evidence) verifyDoubleHeader(s state, d doubleHeader) error {
	first, err1 := ev.rules.verifyPrecommit(d, d.First)
	second, err2 := ev.rules.verifyPrecommit(d, d.Second)
	if err := cmp.Or(err1, err2); err != nil {
		return fmt.Errorf("%w: %w", errFalseEvidence, err)
	}
	if bytes.Equal(first.BlockID.Hash, second.BlockID.Hash) {
		return fmt.Errorf("%w: both precommits are for one header", errFalseEvidence)
	}
	// A chain that halts for an export has decided one more block, perhaps with the same ID and keys.
	if exported := ev.genesis.state.Height; exported > 0 && d.Height == exported+1 {
		return fmt.Errorf("%w: the exported chain may have had a block %d too", errStaleEvidence, d.Height)
	}
	era, err := host.StoredEra(ev.config.Store)
	if err != nil {
		return fmt.Errorf("%w: %w", host.ErrLocal, err)
	}
	began := timeOf(s.Extra.EraTime)
	if era > s.Extra.Era || s.Extra.Era > 0 && (signedBefore(first, began) || signedBefore(second, began)) {
		return fmt.Errorf("%w: a precommit is older than era %d", errStaleEvidence, max(era, s.Extra.Era))
	}
	return nil
}

// dateDoubleHeader returns verified evidence in the form that the next block takes.
func (ev *evidence) dateDoubleHeader(s state, d doubleHeader) (v doubleVote, err error) {
	v = doubleVote{Headers: true, First: d.First, Second: d.Second}
	if v.Charge, err = ev.blocks.chargeAt(s, d.Key, d.Height); err != nil {
		return v, err
	}
	at, err := ev.blocks.dateOf(s, v.Charge)
	if err != nil {
		return v, err
	}
	v.Offence, err = ev.offenceOf(s, v.Charge, at)
	return v, err
}

// chargeAt returns the charge for an offence at a block. It needs only records that outlast pruning.
func (bs blockStore) chargeAt(s state, key sign.PublicKey, height int64) (charge, error) {
	if height > s.Height {
		return charge{}, errNoDateYet
	}
	after, err := bisect(s.Decision+1, func(decision uint64) (bool, error) {
		b, err := bs.datedFrom(decision)
		if errors.Is(err, errNoDateYet) {
			return true, nil
		}
		return b.Date.Height > height, err
	})
	if err != nil {
		return charge{}, err
	}
	c := charge{Key: key, Decision: after - 1}
	b, err := load[datedBlock](bs, keyOf(dateKeys, c.Decision))
	if errors.Is(err, store.ErrNotFound) || err == nil && b.Date.Height != height {
		return c, errDateLost
	} else if err != nil {
		return c, err
	}
	after, err = bisect(s.Epoch+1, func(number uint64) (bool, error) {
		e, err := bs.loadEpoch(number, nil)
		return e.First > c.Decision, err
	})
	c.Epoch = after - 1
	return c, err
}

// bisect is sort.Search with a test that can fail.
func bisect(end uint64, holds func(uint64) (bool, error)) (low uint64, _ error) {
	for low < end {
		middle := low + (end-low)/2
		switch found, err := holds(middle); {
		case err != nil:
			return 0, err
		case found:
			end = middle
		default:
			low = middle + 1
		}
	}
	return low, nil
}
