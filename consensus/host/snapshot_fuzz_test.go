package host

import (
	"bytes"
	"encoding/binary"
	"io"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host/internal/decisions"
	"github.com/synodkit/synod/consensus/host/internal/records"
	"github.com/synodkit/synod/consensus/internal/snapshot"
	"github.com/synodkit/synod/consensus/internal/wire"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

func hashSignature(author consensus.ID, content []byte) []byte {
	hash := chain.HashOf(append([]byte(author), content...))
	return hash[:]
}

func hashVerify(claims []consensus.Claim) (bad []int) {
	for i, c := range claims {
		if !bytes.Equal(c.Signature, hashSignature(c.Author, c.Content)) {
			bad = append(bad, i)
		}
	}
	return bad
}

func signingConfig(self consensus.ID) *Config {
	return &Config{Self: self, Sign: func(content []byte) []byte { return hashSignature(self, content) }, Verify: hashVerify}
}

func signedOffer(t testing.TB, p *family, signer consensus.ID, subject string, names []snapshot.Name) []byte {
	raw, err := newTopic(p, signingConfig(signer), subject, 0).Sign(t.Context(), names)
	require.NoError(t, err)
	return raw
}

// servingDriver returns member "a", which holds decisions 4 and 5 and a snapshot of height 5.
func servingDriver(f testing.TB) (*factDriver, snapshot.Name) {
	space := records.Space{Store: store.NewMemory(), Protocol: "fuzz"}
	d := newFactDriver(&replica{
		family: &family{name: "fuzz", traits: Traits{Byzantine: true}.withDefaults(), shape: pipelineShape{}},
		gossip: newGossipState("fuzz", 1), config: *signingConfig("a"), stored: decisions.Reader{Space: space},
	}, nil)
	d.driver = d
	keeper, err := snapshot.OpenKeeper(space, records.SharedSnapshots, nil)
	require.NoError(f, err)
	stored, err := keeper.Copy(f.Context(), 5, []byte("meta"), SnapshotBytes("state"))
	require.NoError(f, err)
	defer stored.Release(f.Context())
	d.exchange.use(f.Context(), keeper)
	require.NoError(f, stm.Do(f.Context(), func(tx *stm.Tx) error {
		d.digests.own.Set(tx, decisions.Digests{Height: 5, List: []chain.Hash{{4}, {5}}})
		d.gossip.decided.Set(tx, decisions.Range{First: 4, Last: 5, Recent: []*decisions.Decision{
			{Decision: wire.Decision{Height: 4}, Raw: []byte("short")},
			{Decision: wire.Decision{Height: 5}, Raw: make([]byte, decisionPieceBytes+1)},
		}})
		return nil
	}))
	return d, snapshot.Name{Index: 5, ID: stored.ID()}
}

func FuzzServeSnapshot(f *testing.F) {
	d, name := servingDriver(f)
	chunks := func(count byte) []byte {
		return slices.Concat(numbersRequest(askChunks, 5, 0), []byte{count}, name.ID[:])
	}
	for _, request := range [][]byte{
		chunks(0), chunks(1), numbersRequest(askOffer, 0, 0), numbersRequest(askOffer, 5, 1), numbersRequest(askOffer, 5, offerOfDigests),
		numbersRequest(askDecision, 4, 0), numbersRequest(askDecision, 5, decisionPieceBytes),
	} {
		answer, err := d.ServeSnapshot(f.Context(), "b", request)
		require.NoError(f, err)
		require.NotEmpty(f, answer, "%x", request)
		f.Add(request)
	}
	f.Fuzz(func(t *testing.T, request []byte) {
		answer, err := d.ServeSnapshot(t.Context(), "b", request)
		switch {
		case err != nil && len(request) == 1+8+8 && request[0] == askDecision:
			require.NotContains(t, []uint64{4, 5}, binary.BigEndian.Uint64(request[1:]), "%v", err)
		case err != nil:
			require.ErrorIs(t, err, ErrMessage)
		case request[0] == askDecision:
			require.LessOrEqual(t, len(answer), decisionPieceBytes)
		}
		require.LessOrEqual(t, len(answer), SnapshotAnswerBytesMax)
	})
}

func FuzzSnapshotOffer(f *testing.F) {
	d, name := servingDriver(f)
	members := unevenRotation(f).Set()
	genuine, err := d.ServeSnapshot(f.Context(), "b", numbersRequest(askOffer, 0, 0))
	require.NoError(f, err)
	offer, weight := d.exchange.offers.Verify(members, genuine)
	require.Equal(f, []snapshot.Name{name}, offer.Names)
	require.EqualValues(f, 50, weight)
	f.Add(genuine)
	for signer, names := range map[consensus.ID]int{"outsider": 1, "a": offeredMax + 1} {
		f.Add(signedOffer(f, d.family, signer, "snapshots", slices.Repeat(offer.Names, names)))
	}
	f.Fuzz(func(t *testing.T, raw []byte) { // no other offer has a member's signature and few enough names
		if got, weight := d.exchange.offers.Verify(members, raw); weight > 0 {
			require.Equal(t, offer, got)
		} else {
			require.Zero(t, got)
		}
	})
}

func FuzzStreamMeta(f *testing.F) {
	at := decisions.Tip{Height: 5, Start: 1, Rotation: unevenRotation(f)}.Encode()
	seed, err := chain.Marshal(sharedMeta{Tip: at, Before: at, Bodies: bodiesDigest(new(decisions.Decision))})
	require.NoError(f, err)
	_, decoded, err := decodeSharedMeta(seed)
	require.NoError(f, err)
	require.EqualValues(f, 5, decoded.Height)
	f.Add(seed)
	f.Fuzz(func(t *testing.T, raw []byte) {
		_, at, err := decodeSharedMeta(raw)
		if err != nil {
			return
		}
		require.Less(t, at.Rotation.Next().Leader(), at.Members().Len())
		stored := at.Encode() // a replica stores the tip of a fetched snapshot, and restarts from it
		again, err := decisions.DecodeTip(stored)
		require.NoError(t, err)
		require.Equal(t, at.Rotation, again.Rotation)
	})
}

// Accepted commands have rising indices within the header's, and are exactly the bytes that were read.
func FuzzBackupCommands(f *testing.F) {
	encode := func(b []byte, index uint64, command []byte) []byte {
		return append(binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(b, index), uint32(len(command))), command...)
	}
	two := append(encode(encode(nil, 4, []byte("put")), 6, nil), "state"...)
	for _, h := range [][3]uint64{{3, 6, 2}, {4, 6, 2}, {3, 5, 2}, {3, 6, 1 << 60}} {
		f.Add(h[0], h[1], h[2], two)
	}
	f.Fuzz(func(t *testing.T, index, lastIndex, commands uint64, raw []byte) {
		r, read, count, last := bytes.NewReader(raw), []byte{}, uint64(0), index
		err := backupHeader{Index: index, LastIndex: lastIndex, Commands: commands}.readCommands(r, func(index uint64, command []byte) error {
			require.True(t, last < index && index <= lastIndex, "index %d after %d", index, last)
			read, count, last = encode(read, index, command), count+1, index
			return nil
		})
		if err != nil {
			require.ErrorIs(t, err, ErrDamagedSnapshot)
			return
		}
		state, _ := io.ReadAll(r)
		require.Equal(t, commands, count)
		require.True(t, bytes.Equal(raw, append(read, state...)))
	})
}
