package recovery

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel/disk"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/gasper"
	"github.com/synodkit/synod/consensus/grandpa"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/internal/hostrecord"
	"github.com/synodkit/synod/store"
)

// readHostTip returns the record of the last decision, and the current members.
func readHostTip(st store.Store, protocol string) (t hostrecord.Tip, _ *consensus.Set, _ error) {
	raw, err := st.Get(hostrecord.Key(protocol, hostrecord.TipKey))
	if errors.Is(err, store.ErrNotFound) {
		raw, err = st.Get(hostrecord.Key(protocol, hostrecord.GenesisKey))
	}
	if err == nil {
		err = chain.Unmarshal(raw, &t)
	}
	if err != nil {
		return t, nil, err
	}
	members, err := t.Members()
	if err != nil {
		return t, nil, err
	}
	set, err := consensus.NewSet(members...)
	return t, set, err
}

// seedRules writes the state that a protocol's rules need to go on when no member has a vote or a
// block after the last decision. Call it only with Unsafe, after host.ForgetUndecided.
func (c Config) seedRules(ctx context.Context, st store.Store) error {
	switch family := c.Protocol.(type) {
	case host.Family[*gasper.State]:
		return seedTable(ctx, c, st, family, c.gasperRecords)
	case host.Family[*grandpa.State]:
		return seedTable(ctx, c, st, family, grandpaRecords)
	}
	return nil
}

// records are the durable cells of a rule table. A key is a cell's name, a zero byte, and the cell's own key.
type records map[string][]byte

// seedTable makes the validator's rule table in the current epoch. seed returns nil if an empty one will do.
func seedTable[P any](ctx context.Context, c Config, st store.Store, family host.Family[P], seed func(store.Store, hostrecord.Tip) (records, error)) error {
	tip, members, err := readHostTip(st, family.Name)
	if errors.Is(err, store.ErrNotFound) {
		return nil
	} else if err != nil {
		return fmt.Errorf("recovery: reading the last decision of %s: %w", family.Name, err)
	}
	public := c.Key.Public()
	self, member := members.Index(consensus.ID(public[:]))
	if !member {
		return nil
	}
	cells, err := seed(st, tip)
	if err != nil || cells == nil {
		return err
	}
	table := family.Table(host.Epoch{Members: members, First: tip.Start, Self: rule.Peer(self)})
	table.Name = hostrecord.TableName(family.Name, tip.Epoch)
	scratch := store.NewMemory() // a table refuses st while that is marked as restored
	defer scratch.Close()
	if _, err := rule.Open(ctx, table, rule.Wiring{Self: rule.Peer(self), Cluster: tip.Cluster, Store: scratch}); err != nil {
		return err
	}
	prefix, b := "rule/"+table.Name+"\x00", new(store.Batch)
	if cells[""], err = scratch.Get([]byte(prefix)); err != nil { // the table's identity
		return err
	}
	for _, key := range slices.Sorted(maps.Keys(cells)) {
		b.Put([]byte(prefix+key), cells[key])
	}
	_, err = st.Apply(ctx, b, store.Queued) // durable with the removal of the mark
	return err
}

// words encodes numbers as package canon does.
func words(numbers ...uint64) (b []byte) {
	for _, n := range numbers {
		b = binary.LittleEndian.AppendUint64(b, n)
	}
	return b
}

// gasperRecords let a validator attest from the sources that the last final block knows. Without a
// record of its votes it would wait for a later source, but the blocks that justified one are gone.
func (c Config) gasperRecords(st store.Store, _ hostrecord.Tip) (records, error) {
	ends, _, err := disk.Chain{Store: st, Genesis: c.Genesis.Hash()}.Ends()
	slot := 2 + uint64(max(c.Genesis.SlotAt(c.latestClock()), ends.Tip.Point.Slot))
	return records{
		// Slot, Source, Target and Finality: see protection.restartedAfter in package gasper.
		"slashing protection\x00": words(slot, 0, 0, 1),
		// The pool's floor. A node that catches up relays the signatures in old certificates, and a
		// validator stops if it meets one of its own that it does not know.
		"finality\x00": words(slot),
	}, err
}

// grandpaRecords put a voter into the round after the last justification, with a precommit for the
// final block. A voter votes only after a completable round, whose votes are gone; a quorum of
// these precommits makes a new one. Older precommits are ignored, since their blocks may be gone too.
func grandpaRecords(st store.Store, tip hostrecord.Tip) (records, error) {
	const roundAt = 8 + 8 + 4 // a decision begins with its height, its epoch and the length of its proof
	decision, height, err := lastDecision(st, "grandpa", tip)
	switch {
	case errors.Is(err, store.ErrNotFound):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("recovery: reading the justification of block %d: %w", height, err)
	case height < tip.Start || len(decision) < roundAt+8 || binary.BigEndian.Uint32(decision[roundAt-4:]) != 8:
		return nil, nil // after a change of voters or a forced decision, they begin in round 1
	}
	round := words(binary.BigEndian.Uint64(decision[roundAt:]) + 1)
	return records{
		"round\x00":                     round,
		"precommit\x00":                 round,                             // the pool's floor
		"precommit\x00" + string(round): append(words(height), 0, 0, 0, 0), // an empty path
	}, nil
}

// lastDecision returns the newest stored decision. The host stores one before it applies it, so that
// may follow the tip.
func lastDecision(st store.Store, protocol string, tip hostrecord.Tip) (raw []byte, height uint64, err error) {
	for _, height = range []uint64{tip.Height + 1, tip.Height} {
		for _, section := range []string{hostrecord.ProofKeys, hostrecord.DecisionKeys} {
			if raw, err = st.Get(hostrecord.Key(protocol, section, height)); !errors.Is(err, store.ErrNotFound) {
				return raw, height, err
			}
		}
	}
	return nil, height, err
}
