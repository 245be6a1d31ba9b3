package service

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/internal/process"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

// TestHonestFoundings founds clusters in which nobody misbehaves, with settings that the other tests hold fixed.
// Each founder and a client write as early as they can. Nobody may be refused, blamed or left behind, and all
// must end with the same state. Only a store from before the founding is refused.
// To repeat one seed, add -seeds 7-8.
func TestHonestFoundings(t *testing.T) {
	for seed := range long.Seeds(long.Width(8, 24), 600) {
		plan := drawFounding(seed)
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Logf("%s %+v", plan.protocol.Name, plan.foundingSettings)
			simulate(t, seed, plan.protocol.Protocol, func(w *world) { (&foundingRun{world: w, plan: plan}).run() })
		})
	}
}

// foundingRun carries out a foundingPlan.
type foundingRun struct {
	*world
	plan foundingPlan

	founders   []*testMember
	backup     []byte
	counts     []int    // the results of the writes
	violations []string // see blameRecorder
}

func (r *foundingRun) run() {
	r.net = simnet.New(simnet.Config{Latency: r.plan.latency, Jitter: r.plan.latency})
	r.durable, r.generations = r.plan.durable, process.MemoryFiles{}
	if r.plan.restored {
		r.backup = r.sole().backup()
		r.config.Cluster = "restored"
	}
	for range r.plan.founders {
		r.founders = append(r.founders, r.newMember())
	}
	running := r.founders
	if r.plan.lastIsAbsent {
		running = running[:len(running)-1]
	}

	former := r.runFormerStores(running)

	ctx, cancel := env.WithTimeout(r.ctx, r.plan.duration())
	defer cancel()
	r.NoError(registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
		for i, m := range running {
			s.Go("founder", func(ctx context.Context) error { return r.live(ctx, m, r.plan.founders[i]) })
		}
		s.Go("client", r.useFromOutside)
		return nil
	}))
	r.expectOneCluster(running)
	for i, m := range running {
		if former[i] != nil {
			m.stop()
			m.disks[0] = former[i]
			r.ErrorIs(m.start(), ErrDataLost, "the former store of %s", m.id)
		}
	}
}

// runFormerStores returns a disk for each founder with hasFormerStore. Its guard has counted further than most foundings do.
func (r *foundingRun) runFormerStores(running []*testMember) []*simdisk.Disk {
	disks := make([]*simdisk.Disk, len(running))
	for i, m := range running {
		if !r.plan.founders[i].hasFormerStore {
			continue
		}
		disks[i] = simdisk.New(simdisk.Config{})
		st, err := disks[i].Open(r.ctx)
		r.NoError(err)
		guard, err := process.OpenGuard(r.generations.Mount(r.ctx), process.GuardConfig{File: generationFile(".", m.id), Store: st, Key: generationKey})
		r.NoError(err)
		for range 100 {
			r.NoError(guard.Advance(r.ctx))
		}
		r.NoError(st.Close())
		r.sleep(time.Second)
		r.deleteGenerationFile(m)
	}
	return disks
}

func (r *foundingRun) deleteGenerationFile(m *testMember) {
	delete(r.generations, generationFile(".", m.id))
}

// live runs a founder through its kills. It returns once the founder's write is answered, and leaves it running.
func (r *foundingRun) live(ctx context.Context, m *testMember, plan founderPlan) error {
	plan.configure(m, r.founders)
	m.wrapNetwork = func(n host.Network) host.Network { return blameRecorder{n, &r.violations} }
	r.sleep(plan.delay)
	for _, k := range plan.kills {
		killed := false
		killer := registry.Fork(r.scope, "killer", func(context.Context) (bool, error) {
			r.sleep(k.after)
			killed = true
			if k.orderly {
				m.stop()
			} else {
				m.crash()
			}
			return true, nil
		})
		if _, err := r.startAndWrite(ctx, m); err != nil && !killed {
			return err
		}
		r.NoError(second(killer.Wait(r.ctx)))
		if k.losesFile {
			r.deleteGenerationFile(m)
		}
		r.sleep(k.down)
	}
	count, err := r.startAndWrite(ctx, m)
	r.counts = append(r.counts, count)
	return err
}

// startAndWrite uses the same key at each start of a founder, so its write counts once.
func (r *foundingRun) startAndWrite(ctx context.Context, m *testMember) (count int, _ error) {
	if r.backup != nil {
		m.config.Restore = bytes.NewReader(r.backup)
	}
	if err := m.start(); err != nil {
		return 0, fmt.Errorf("starting %s: %w", m.id, err)
	}
	replica := m.Replica
	r.scope.Go("oracle", func(ctx context.Context) error { return r.watch(ctx, replica) })
	result, err := replica.ProposeOnce(ctx, string(m.id), increment{Name: "n"})
	if err != nil {
		return 0, fmt.Errorf("the write of %s: %w", m.id, err)
	}
	return result.Count, nil
}

// watch fails if a replica ever reports more than that it waits for the others.
func (r *foundingRun) watch(ctx context.Context, replica *Replica[increment, counted]) error {
	refusals := []health.Kind{health.WrongGenesis, health.Halted, health.WrongClock, notMemberKind, divergedKind, restoredCopyKind}
	for env.Sleep(ctx, r.plan.timeout/2) == nil && !errors.Is(stm.Peek(ctx, replica.Err), ErrStopped) {
		for _, c := range stm.Peek(ctx, replica.Status).Conditions {
			if slices.Contains(refusals, c.Kind) {
				return fmt.Errorf("%s reports %w", replica.Node().ID(), c)
			}
		}
	}
	return nil
}

// useFromOutside removes the founder that never runs, if there is one, and writes.
func (r *foundingRun) useFromOutside(ctx context.Context) error {
	r.sleep(r.plan.clientDelay)
	c := ClientConfig{Peers: addressesOf(r.founders...), Cluster: r.config.Cluster, Timeout: r.plan.timeout, Quorum: r.byzantine()}
	client, _ := r.client(AdminAccess, c)
	if r.plan.lastIsAbsent {
		r.sleep(r.plan.lastStart()) // a restart withdraws a voter's approval
		if err := client.ChangeMembers(ctx, MemberChange{Remove: []ID{r.founders[len(r.founders)-1].id}}); err != nil {
			return fmt.Errorf("removing the absent founder: %w", err)
		}
	}
	result, err := client.Propose(ctx, increment{Name: "n"})
	if err != nil {
		return fmt.Errorf("the client's write: %w", err)
	}
	r.counts = append(r.counts, result.Count)
	return nil
}

func (r *foundingRun) expectOneCluster(running []*testMember) {
	slices.Sort(r.counts)
	for i, count := range r.counts {
		r.Equal(i+1, count, "each write is applied once, in one order: %v", r.counts)
	}
	for _, m := range running {
		r.NoError(r.within(foundingTimeouts*r.plan.timeout, m.Barrier))
		r.Equal(len(running)+1, m.read())
	}
	for _, m := range running {
		settled := func(tx *stm.Tx) bool {
			s := m.Status(tx)
			unreachable := slices.ContainsFunc(s.Members, func(other MemberStatus) bool { return !other.Reachable })
			unready := slices.ContainsFunc(s.Conditions, func(c health.Condition) bool { return !c.Warning })
			return !unreachable && !unready && s.Format == newestFormat && !m.components().identity.get(tx).Unconfirmed
		}
		r.NoError(awaitFor(r.ctx, foundingTimeouts*r.plan.timeout, settled))
		r.True(stm.Peek(r.ctx, settled), "%+v", m.status())
		r.Len(votersOf(stm.Peek(r.ctx, m.Members)), len(running))
	}
	r.Empty(r.violations)
}

// blameRecorder is a network that notes each stream which its member ends as a violation. Every ban begins so.
type blameRecorder struct {
	host.Network
	violations *[]string
}

func (n blameRecorder) Open(ctx context.Context, peer ID, protocol string) (p2p.Stream, error) {
	stream, err := n.Network.Open(ctx, peer, protocol)
	if err != nil {
		return nil, err
	}
	return recordedStream{stream, n, peer, protocol}, nil
}

func (n blameRecorder) Accept(ctx context.Context) (p2p.Incoming, error) {
	in, err := n.Network.Accept(ctx)
	in.Stream = recordedStream{in.Stream, n, in.Peer, in.Protocol}
	return in, err
}

type recordedStream struct {
	p2p.Stream
	network  blameRecorder
	peer     ID
	protocol string
}

func (s recordedStream) Reset(code p2p.Code) {
	if all := s.network.violations; code == p2p.CodeViolation {
		*all = append(*all, fmt.Sprintf("%s blames %s in %s", s.network.Self(), s.peer, s.protocol))
	}
	s.Stream.Reset(code)
}
