package host

import (
	"encoding/hex"
	"errors"
	"fmt"
	"maps"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/internal/hostrecord"
	"github.com/synodkit/synod/store"
)

// tip is the end of the applied decisions, and who decides next. It is immutable.
type tip struct {
	cluster  chain.Hash
	height   uint64
	value    chain.Hash // the last decided body
	state    chain.Hash // the hash of the application's digest
	epoch    uint64
	start    uint64                // the epoch's first height
	rotation consensus.Rotation    // at the next height
	accused  map[consensus.ID]bool // in this epoch
}

func (t tip) set() *consensus.Set    { return t.rotation.Set() }
func (t tip) validators() Validators { return Validators{t.epoch, t.start, t.set()} }

func firstTip(cluster chain.Hash, members *consensus.Set) tip {
	return tip{cluster: cluster, start: 1, rotation: members.Rotation()}
}

// after returns the tip once d is applied.
func (t tip) after(d *decision, faulty []consensus.Member, outcome consensus.Outcome) (tip, error) {
	next, err := t.validators().After(d.Height, outcome.Members)
	if err != nil {
		return t, err
	}
	t.height, t.state = d.Height, chain.HashOf(outcome.State)
	if n := len(d.bodies); n > 0 {
		t.value = d.bodies[n-1].hash
	}
	if next.Epoch != t.epoch {
		t.epoch, t.start, t.rotation, t.accused = next.Epoch, next.First, t.rotation.Change(next.Members), nil
		return t, nil
	}
	if t.rotation = t.rotation.Next(); len(faulty) > 0 {
		t.accused = maps.Collect(maps.All(t.accused))
		for _, m := range faulty {
			t.accused[m.ID] = true
		}
	}
	return t, nil
}

func (t tip) bytes() ([]byte, error) {
	r := hostrecord.Tip{
		Version: hostrecord.TipVersion, Cluster: t.cluster[:], Height: t.height, Value: t.value[:], State: t.state[:],
		Epoch: t.epoch, Start: t.start, Priorities: t.rotation.Priorities(), Leader: t.rotation.Leader(),
	}
	for _, m := range t.set().Members() {
		id := hex.EncodeToString([]byte(m.ID))
		r.IDs, r.Weights = append(r.IDs, id), append(r.Weights, uint64(m.Weight))
		if t.accused[m.ID] {
			r.Accused = append(r.Accused, id)
		}
	}
	return chain.Marshal(r)
}

func decodeTip(raw []byte) (t tip, err error) {
	var r hostrecord.Tip
	if err := chain.Unmarshal(raw, &r); err != nil {
		return t, err
	}
	members, err := r.Members()
	if err != nil {
		return t, fmt.Errorf("%w: stored tip: %w", ErrMessage, err)
	}
	if len(r.Cluster) != len(t.cluster) || len(r.Value) != len(t.value) || len(r.State) != len(t.state) {
		return t, fmt.Errorf("%w: stored tip with a field of the wrong length", ErrMessage)
	}
	t = tip{
		cluster: chain.Hash(r.Cluster), height: r.Height, value: chain.Hash(r.Value), state: chain.Hash(r.State),
		epoch: r.Epoch, start: r.Start, accused: map[consensus.ID]bool{},
	}
	for _, text := range r.Accused {
		id, err := hex.DecodeString(text)
		if err != nil {
			return tip{}, fmt.Errorf("%w: stored tip: %w", ErrMessage, err)
		}
		t.accused[consensus.ID(id)] = true
	}
	set, err := consensus.NewSet(members...)
	if err != nil {
		return tip{}, err
	}
	var ok bool
	if t.rotation, ok = set.Resume(r.Priorities, r.Leader); !ok {
		return tip{}, fmt.Errorf("%w: stored tip with an impossible rotation", ErrMessage)
	}
	return t, nil
}

func readTip(st store.Store, key []byte) (t tip, found bool, err error) {
	raw, err := st.Get(key)
	if errors.Is(err, store.ErrNotFound) {
		return t, false, nil
	}
	if err == nil {
		t, err = decodeTip(raw)
	}
	return t, err == nil, err
}

func (r *replica) loadTip(name string) (tip, bool, error) {
	t, found, err := readTip(r.config.Store, keyspace(r.name).key(name))
	if found && t.cluster != r.config.Cluster {
		err = fmt.Errorf("%w: Cluster is %v, the store is of %v", ErrConfig, r.config.Cluster, t.cluster)
	}
	return t, found, err
}
