package node

import (
	"bytes"
	"encoding/binary"
	"io"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/node/internal/staging"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/store"
)

func TestAcknowledgedRecordsSurviveAPowerLoss(t *testing.T) {
	runRig(t, func(r *rig) {
		disk := simdisk.New(simdisk.Config{SyncTime: time.Millisecond})
		st, err := disk.Open(r.ctx)
		r.NoError(err)
		survives := func(what string) {
			worst, err := disk.Images(r.ctx)[0].Open(r.ctx)
			r.NoError(err)
			for entry := range st.Scan(nil, nil) {
				_, err := worst.Get(entry.Key)
				r.NoError(err, "%s: %q", what, entry.Key)
			}
		}
		r.NoError(votingEngine().InitStore(r.ctx, st, r.genesis))
		survives("the identity")

		claims, err := openStoreClaims(st, r.genesis.Hash())
		r.NoError(err)
		_, err = claims.claimOwn(r.ctx, rigKey(0))
		r.NoError(err)
		survives("our claim")
		r.NoError(claims.remember(r.ctx, "1", r.newClaim(1)))
		survives("a peer's claim")

		cases, err := openEvidence(r.genesis, st)
		r.NoError(err)
		r.ErrorAs(cases.keep(r.ctx, &Equivocation{Member: 1}), new(*Equivocation))
		survives("evidence")

		area := staging.Area{Store: st}
		r.NoError(area.PutPart(r.ctx, 0, []byte("state")))
		r.NoError(area.Save(r.ctx, &staging.Target{Block: blockAfter(r.genesis.Tip(), 1, ""), Installing: true}))
		survives("a snapshot that is being installed")
	})
}

func TestEveryEntryRefusesAStoreThatIsNotOurs(t *testing.T) {
	runRig(t, func(r *rig) {
		ours := identity{Version: identityVersion, Network: r.genesis.Network, Genesis: r.genesis.Hash(), Order: votingEngine().Name}
		bound := func(change func(*identity)) store.Store {
			id := ours
			change(&id)
			raw, err := chain.Marshal(id)
			r.NoError(err)
			st := store.NewMemory()
			r.put(st, identityKey, raw)
			return st
		}
		refused := func(st store.Store, want string) {
			_, err := startErased(r.ctx, r.scope, r.config(withStore(st)))
			r.ErrorContains(err, want)
			_, err = joinErased(r.ctx, r.config(withStore(st)))
			r.ErrorContains(err, want)
			_, err = rollback(r.ctx, r.config(withStore(st)), 0)
			r.ErrorContains(err, want)
			_, err = export(r.ctx, r.config(withStore(st)), 0, io.Discard)
			r.ErrorContains(err, want)
		}
		refused(bound(func(id *identity) { id.Version++ }), "version: ours is")
		refused(bound(func(id *identity) { id.Network = "other" }), "network: ours is")
		refused(bound(func(id *identity) { id.Order = "other" }), "consensus: ours is")

		foreign := bound(func(id *identity) { id.Genesis[0]++ })
		refused(foreign, "genesis: ours is")
		_, err := StoredConsensus(foreign, r.genesis)
		r.ErrorIs(err, ErrIdentity)

		restored := bound(func(*identity) {})
		r.NoError(votingEngine().InitStore(r.ctx, restored, r.genesis))
		r.put(restored, "store/restored", []byte("finished"))
		refused(restored, store.ErrRestored.Error())
	})
}

func TestExportNeedsACodecAndAFinalBlock(t *testing.T) {
	runRig(t, func(r *rig) {
		n := r.open(forking)
		blocks := branchAfter(r.genesis.Tip(), n.cfg.K+1, "a", 0)
		r.grow(n, blocks[:n.cfg.K]...)
		_, err := export(r.ctx, r.config(forking, withStore(n.cfg.Store)), 0, io.Discard)
		r.ErrorIs(err, chainsel.ErrNotFound)
		r.ErrorContains(err, "no block is final yet")
		_, err = export(r.ctx, r.config(forking, withStore(n.cfg.Store), func(c *settings) { c.Encode = nil }), 2, io.Discard)
		r.ErrorContains(err, "Config.Encode is missing")

		var out bytes.Buffer
		_, err = export(r.ctx, r.config(forking, withStore(n.cfg.Store)), 2, &out)
		r.NoError(err)
		h, err := ReadExport(&out)
		r.NoError(err)
		r.Equal(blocks[1].Header.Hash(), h.Block)
		r.Equal("aa", out.String())
	})
}

func TestDamagedExportHeaderIsRefused(t *testing.T) {
	var out bytes.Buffer
	require.NoError(t, WriteExportHeader(&out, ExportHeader{Network: "test", Height: 7}))
	for i := range out.Len() {
		damaged := slices.Clone(out.Bytes())
		damaged[i] ^= 1
		_, err := ReadExport(bytes.NewReader(damaged))
		require.Error(t, err, "byte %d", i)
	}
	binary.BigEndian.PutUint32(out.Bytes()[len(exportMagic):], exportHeaderBytesMax+1)
	_, err := ReadExport(&out)
	require.ErrorContains(t, err, "limit is")
}
