package compare

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// partitionTimeouts is the length of the partition. It does not end just as a timer does.
const partitionTimeouts = 2.25

// overlapRoom is the least room in a block at which samples of different slots do not queue.
const overlapRoom = 8

func (w *world) measure(ctx context.Context) error {
	if byDepth(w.entry) {
		w.result.Confirmations = w.options.Confirmations
	}
	for _, phase := range []struct {
		name    string
		applies bool
		run     func(context.Context) error
	}{
		{"warm-up", true, w.warmUp},
		{"latency", true, w.latency},
		{"throughput", true, w.throughput},
		{partitionFault, slices.Contains(w.options.Faults, partitionFault) && w.result.Nodes > 1, w.partition},
		{crashFault, slices.Contains(w.options.Faults, crashFault) && w.entry.Tolerates(w.result.Nodes) > 0, w.crash},
	} {
		if phase.applies {
			w.phase = phase.name
			if w.result.Nodes > meshMax { // each phase takes a while
				w.printer.print(0, w.result, w.phase+" phase")
			}
			if err := cmp.Or(phase.run(ctx), stm.Do(ctx, w.checkConduct)); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkConduct returns an error if a node accuses another: all of them are correct.
func (w *world) checkConduct(tx *stm.Tx) error {
	for _, m := range w.machines {
		for _, v := range m.node.Core.Violations(tx) {
			if v.Kind != p2p.Timeout && v.Kind != p2p.Stalled { // faults cause those
				return fmt.Errorf("%s accuses a correct peer: %w", m.Address(), v)
			}
		}
	}
	return nil
}

func milliseconds(d time.Duration) *float64 { return new(float64(d.Microseconds()) / 1000) }

// settling is the time for the messages and writes that follow a decision.
func (w *world) settling() time.Duration { return 4 * (w.profile.delayP99 + diskSync) }

// warmUp waits for connections and the first election.
func (w *world) warmUp(ctx context.Context) error {
	if err := env.Sleep(ctx, w.home.Genesis.Start.Sub(env.Now(ctx))); err != nil {
		return err
	}
	_, err := w.finalize(ctx, 1)
	return err
}

// latency times single transactions. Under a protocol that makes blocks by the clock they follow a
// slot apart, and otherwise each waits for the one before.
func (w *world) latency(ctx context.Context) error {
	var all []time.Duration
	sample := func(ctx context.Context) error {
		took, err := w.finalize(ctx, 1)
		all = append(all, took...)
		return err
	}
	err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		for i := range w.options.Samples {
			// Spread the samples over the slot, or each would arrive just after a block.
			g, now := w.home.Genesis, env.Now(ctx)
			offset := g.SlotLength * time.Duration(2*i+1) / time.Duration(2*w.options.Samples)
			if err := env.Sleep(ctx, g.SlotStart(g.SlotAt(now.Add(w.settling()-offset))+1).Sub(now)+offset); err != nil {
				return err
			}
			if g.SlotLength == w.profile.slot && w.result.BlockTxs >= overlapRoom {
				s.Go("sample", sample)
			} else if err := sample(ctx); err != nil {
				return err
			}
		}
		return nil
	})
	if err == nil {
		w.result.Latency, w.result.LatencyMax = milliseconds(median(all)), milliseconds(slices.Max(all))
	}
	return err
}

// throughput saturates the protocol with a backlog at every node.
func (w *world) throughput(ctx context.Context) error {
	r, began := w.result, env.Now(ctx)
	count, height := w.options.backlog(r.Nodes), w.includedUpTo
	before, err1 := w.totals(ctx)
	_, err2 := w.finalize(ctx, count)
	after, err3 := w.totals(ctx)
	if err := cmp.Or(err1, err2, err3); err != nil {
		return err
	}
	var rates []float64
	for _, m := range w.machines {
		if err := w.await(ctx, "the last block", func(tx *stm.Tx) bool { return m.followed.Get(tx) == m.node.Core.Tip(tx) }); err != nil {
			return err
		}
		perSecond, perBlock := steadyRate(m.blocks[height:], began, count)
		rates, r.Filled = append(rates, perSecond), &perBlock
	}
	perTx := func(n int64) *float64 { return new(float64(n) / float64(count)) }
	r.Throughput, r.CPU = new(median(rates)), perTx(after.Busy-before.Busy)
	r.Messages, r.Bytes, r.Syncs = perTx(after.Messages-before.Messages), perTx(after.Bytes-before.Bytes), perTx(after.Syncs-before.Syncs)
	if e := w.machines[0].engine; e.Status != nil || e.Forks != nil { // other engines do not tell
		r.Signed, r.Verified = perTx(after.Signed-before.Signed), perTx(after.Verified-before.Verified)
	}
	return nil
}

// recovery returns how long a new transaction takes to be final in the same block on all nodes.
func (w *world) recovery(ctx context.Context) (*float64, error) {
	began := env.Now(ctx)
	if _, err := w.finalize(ctx, 1); err != nil {
		return nil, err
	}
	return milliseconds(env.Since(ctx, began)), nil
}

// partition holds up all traffic between two halves while they have work.
func (w *world) partition(ctx context.Context) error {
	across := func(change func(ctx context.Context, from, to p2p.PeerID) error) (err error) {
		for _, a := range w.machines[:len(w.machines)/2] {
			for _, b := range w.machines[len(w.machines)/2:] {
				if linked(a.number, b.number, len(w.machines)) {
					err = cmp.Or(err, change(ctx, a.Address(), b.Address()), change(ctx, b.Address(), a.Address()))
				}
			}
		}
		return err
	}
	if err := across(w.net.Clog); err != nil {
		return err
	}
	err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		w.submit(s, 1)
		return env.Sleep(ctx, time.Duration(partitionTimeouts*float64(w.profile.timeout)))
	})
	if err = cmp.Or(err, across(w.net.Unclog)); err == nil {
		w.result.Partition, err = w.recovery(ctx)
	}
	return err
}

// crash cuts the leader's power, and tells nobody.
func (w *world) crash(ctx context.Context) error {
	if err := env.Sleep(ctx, w.settling()); err != nil { // until the next leader is known
		return err
	}
	i, err := stm.Query(ctx, w.leader)
	if err != nil || !w.quorumWithout(i) {
		return err
	}
	victim := w.machines[i]
	w.machines = slices.Delete(slices.Clone(w.machines), i, i+1)
	if err = cmp.Or(w.net.Vanish(ctx, victim.Address()), victim.Crash(ctx)); err == nil {
		w.result.Crash, err = w.recovery(ctx)
	}
	return err
}

// quorumWithout reports whether the stake of the other validators is enough to go on.
func (w *world) quorumWithout(i int) bool {
	quorum, stake := w.entry.Traits.Quorum, ledger.GenesisEpoch(w.home.Genesis)
	if quorum == nil || !w.machines[i].engine.Stake {
		return true
	}
	return stake.Total()-stake.WeightOf(w.home.Nodes[i].Leader.Public()) >= uint64(quorum(consensus.Weight(stake.Total())))
}

// leader returns the machine that the first one takes for the leader, or else the first.
func (w *world) leader(tx *stm.Tx) int {
	status, _ := w.machines[0].node.Core.Consensus(tx) // without one, there are no members
	if status.Leader >= 0 && status.Leader < len(status.Members) {
		for i, keys := range w.home.Nodes {
			if key := keys.Leader.Public(); status.Members[status.Leader].ID == consensus.ID(key[:]) {
				return i
			}
		}
	}
	return 0
}
