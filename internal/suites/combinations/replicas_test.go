package combinations

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/keyring"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// serve runs the replicas of one member.
func (at site) serve(s *registry.Scope, member int, replicas ...*host.Replica) {
	for _, r := range replicas {
		s.Go("replica", r.Run)
	}
	s.Go("serve", func(ctx context.Context) error {
		return host.Serve(ctx, at.networks[member], others(member), replicas...)
	})
}

// clockApp proposes the time. A replica that has lost a decision thus decides another payload at that height.
type clockApp struct {
	site
	cluster uint64
}

func (a clockApp) Prepare(ctx context.Context, _ uint64, _ int) ([]byte, error) {
	return fmt.Append(nil, a.name, env.Now(ctx).UnixNano()), env.Sleep(ctx, 300*time.Millisecond)
}

func (clockApp) Validate(context.Context, uint64, []byte) error { return nil }

func (a clockApp) Apply(_ context.Context, d consensus.Decided) (consensus.Outcome, error) {
	place, payload := a.cluster<<32|d.Height, string(d.Payload)
	if was, known := a.decided[place]; known && was != payload {
		return consensus.Outcome{}, fmt.Errorf("height %d is %q, and was %q", d.Height, payload, was)
	}
	a.decided[place] = payload
	return consensus.Outcome{}, nil
}

func (clockApp) Snapshot(context.Context) (consensus.Snapshot, error) {
	return consensus.Snapshot{}, nil
}

func (clockApp) Restore(context.Context, consensus.Snapshot) error { return nil }

func validatorID(member int) consensus.ID {
	public := key(member).Public()
	return consensus.ID(public[:])
}

// startReplicas gives each member a replica of each cluster, behind one host.Serve. All but the first have keys of their own.
func startReplicas(protocol host.Protocol, clusters uint64) starter {
	return func(_ context.Context, s *registry.Scope, at site) (use, error) {
		validators := []consensus.Member{{ID: validatorID(0), Weight: 1}, {ID: validatorID(1), Weight: 1}}
		var all []*host.Replica
		for i, st := range at.stores {
			for cluster := range clusters {
				name := fmt.Sprint(at.name, " cluster ", cluster, "/")
				if cluster > 0 {
					st = store.Under(at.stores[i], name)
				}
				domain := sign.Domain{Kind: "combinations", Version: 1, Genesis: chain.HashOf([]byte(name))}
				r, err := protocol.New(host.Config{
					Cluster: domain.Genesis, Members: validators, Self: validatorID(i), App: clockApp{at, cluster}, Store: st,
					Sign:   func(content []byte) []byte { return domain.Sign(key(i), content) },
					Verify: keyring.Verifier(domain, nil), SignCoversCluster: true,
				})
				if err != nil {
					return nil, err
				}
				all = append(all, r)
			}
			at.serve(s, i, all[len(all)-int(clusters):]...)
		}
		return func(ctx context.Context, _ int) error {
			for _, r := range all {
				target := stm.Peek(ctx, r.Height) + 2
				if err := stm.Await(ctx, func(tx *stm.Tx) bool { return r.Height(tx) >= target }); err != nil {
					return fmt.Errorf("%s: %w", stm.Peek(ctx, r.Status).Explain(nil), err)
				}
			}
			return nil
		}, nil
	}
}

// wordLog answers each command with all commands so far.
type wordLog struct{ text string }

func (m *wordLog) Apply(_ context.Context, _ uint64, command []byte) ([]byte, error) {
	m.text += " " + string(command)
	return []byte(m.text), nil
}

func (m *wordLog) OpenSnapshot(context.Context) (host.SnapshotView, error) {
	return host.SnapshotBytes(m.text), nil
}

func (m *wordLog) RestoreSnapshot(_ context.Context, _ uint64, r io.Reader) error {
	text, err := io.ReadAll(r)
	m.text = string(text)
	return err
}

func startLog(group string) starter {
	return func(_ context.Context, s *registry.Scope, at site) (use, error) {
		voters := []host.LogMember{{ID: consensus.ID(peerID(0))}, {ID: consensus.ID(peerID(1))}}
		var logs [members]*host.Log
		for i, st := range at.stores {
			r, err := raft.Protocol().New(host.Config{
				Cluster: at.cluster(), Self: voters[i].ID, Store: st,
				Log: host.LogConfig{Machine: new(wordLog), Members: voters, Group: group},
			})
			if err != nil {
				return nil, err
			}
			logs[i] = r.Log()
			at.serve(s, i, r)
		}
		return func(ctx context.Context, n int) error {
			leader, err := stm.Atomically(ctx, func(tx *stm.Tx) (*host.Log, error) {
				for i, log := range logs {
					if id, known := log.Leader(tx); known && id == voters[i].ID {
						return log, nil
					}
				}
				return nil, stm.ErrRetry
			})
			if err != nil {
				return err
			}
			got, err := leader.Propose(ctx, []byte(at.word(n)))
			return cmp.Or(err, at.expect(n, strings.Fields(string(got))))
		}, nil
	}
}

// wordMap is wordLog for a service, on disk.
type wordMap struct{ *service.DiskMap }

func (m wordMap) Apply(ctx context.Context, _ uint64, word string) (string, error) {
	return stm.Atomically(ctx, func(tx *stm.Tx) (string, error) {
		old, err := m.Get(tx, "words")
		text := string(old) + " " + word
		return text, cmp.Or(err, m.Set(tx, "words", []byte(text)))
	})
}

func startService(protocol host.Protocol, group, mapName string) starter {
	return func(ctx context.Context, s *registry.Scope, at site) (use, error) {
		var replica *service.Replica[string, string]
		for i, st := range at.stores {
			n, err := service.NewNode(ctx, s, service.NodeConfig{Network: at.networks[i], Store: st, Key: key(i)})
			if err != nil {
				return nil, err
			}
			data, err := service.OpenDiskMap(ctx, st, mapName)
			if err != nil {
				return nil, err
			}
			replica, err = service.Open(ctx, s, service.Config{
				Node: n, Group: group, Cluster: at.name, Protocol: protocol, Peers: append(others(0), others(1)...),
			}, wordMap{data})
			if err != nil {
				return nil, err
			}
		}
		return func(ctx context.Context, n int) error {
			got, err := replica.Propose(ctx, at.word(n))
			return cmp.Or(err, at.expect(n, strings.Fields(got)))
		}, nil
	}
}
