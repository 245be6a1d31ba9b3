package recovery

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel/disk"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/gasper"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/store"
)

// hostTip is the record in which package host keeps the last decision and the current members.
type hostTip struct {
	_            struct{} `cbor:",toarray"`
	Version      uint
	Cluster      []byte
	Height       uint64
	Value, State []byte
	Epoch, Start uint64
	IDs          []string
	Weights      []uint64
	Priorities   []int64
	Leader       int
	Accused      []string
}

func readHostTip(st store.Store, protocol string) (t hostTip, _ *consensus.Set, _ error) {
	raw, err := st.Get([]byte(protocol + "/tip"))
	if err == nil {
		err = chain.Unmarshal(raw, &t)
	}
	if err != nil {
		return t, nil, err
	}
	if t.Version != 1 || len(t.IDs) != len(t.Weights) {
		return t, nil, fmt.Errorf("it has version %d, %d members and %d weights, want version 1 and a weight each", t.Version, len(t.IDs), len(t.Weights))
	}
	var members []consensus.Member
	for i, text := range t.IDs {
		id, err := hex.DecodeString(text)
		if err != nil {
			return t, nil, err
		}
		members = append(members, consensus.Member{ID: consensus.ID(id), Weight: consensus.Weight(t.Weights[i])})
	}
	set, err := consensus.NewSet(members...)
	return t, set, err
}

// restartGasper lets a Gasper validator attest from the sources that its last final block knows. A
// validator without a record of its votes waits for a later source, but the blocks that justified
// one are gone when all members restart. Call it only with Unsafe, after host.ForgetUndecided.
func (c Config) restartGasper(ctx context.Context, st store.Store) error {
	family, ok := c.Protocol.(host.Family[*gasper.State])
	if !ok {
		return nil
	}
	tip, members, err := readHostTip(st, family.Name)
	if errors.Is(err, store.ErrNotFound) {
		return nil // no block is final
	} else if err != nil {
		return fmt.Errorf("recovery: reading the last decision of %s: %w", family.Name, err)
	}
	public := c.Key.Public()
	self, member := members.Index(consensus.ID(public[:]))
	ends, _, err := disk.Chain{Store: st, Genesis: c.Genesis.Hash()}.Ends()
	if err != nil || !member {
		return err
	}
	table := family.Table(host.Epoch{Members: members, First: tip.Start, Self: rule.Peer(self)})
	table.Name = fmt.Sprintf("%s-%d", family.Name, tip.Epoch)
	scratch := store.NewMemory() // a table refuses st while that is marked as restored
	defer scratch.Close()
	if _, err := rule.Open(ctx, table, rule.Wiring{Self: rule.Peer(self), Cluster: tip.Cluster, Store: scratch}); err != nil {
		return err
	}
	prefix := "rule/" + table.Name + "\x00"
	identity, err := scratch.Get([]byte(prefix))
	if err != nil {
		return err
	}
	// The fields of gasper's protection: Slot, Source, Target and Finality. See its method restartedAfter.
	var record []byte
	for _, field := range []uint64{2 + uint64(max(c.Genesis.SlotAt(c.latestClock()), ends.Tip.Point.Slot)), 0, 0, 1} {
		record = binary.LittleEndian.AppendUint64(record, field)
	}
	b := new(store.Batch)
	b.Put([]byte(prefix), identity)
	b.Put([]byte(prefix+"slashing protection\x00"), record)
	_, err = st.Apply(ctx, b, store.Queued) // durable with the removal of the mark
	return err
}
