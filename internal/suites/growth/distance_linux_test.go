//go:build wide

package growth

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/bank"
	"github.com/synodkit/synod/node/kvledger/kvledgertest"
	"github.com/synodkit/synod/node/kvledger/staking"
	"github.com/synodkit/synod/node/light"
	"github.com/synodkit/synod/node/light/lighthttp"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

const (
	farRoundTrip = 40 * time.Millisecond
	waitTime     = "milliseconds of waiting"
)

// farLinks have the largest window that package libp2p grants.
func farLinks() simnet.Config { return simnet.Config{Latency: farRoundTrip / 2, WindowBytes: 1 << 20} }

// TestWhatUsersWaitFor holds virtual times over such links. It only prints processor times.
func TestWhatUsersWaitFor(t *testing.T) {
	long.Slow.SkipUnlessWide(t)
	for _, row := range []struct {
		name          string
		small         int
		measure       func(t *testing.T, size int) costs
		roundTripsMax int // at ten times the size
	}{
		{"state sync", 10_000, farJoin, 75},
		{"light client", 100, farLightClient, 6},
		{"service writes", 1000, farRequests(write), 24},
		{"service queries", 1000, farRequests(query), 32},
		{"service snapshot", 4, farSnapshot, 70},
	} {
		t.Run(row.name, func(t *testing.T) {
			t.Log(row.small, row.measure(t, row.small))
			large := row.measure(t, 10*row.small)
			t.Log(10*row.small, large)
			require.LessOrEqual(t, time.Duration(large[waitTime])*time.Millisecond, time.Duration(row.roundTripsMax)*farRoundTrip)
		})
	}
}

// processorTime returns the milliseconds that the whole process computes during work.
func processorTime(work func()) int {
	used := func() time.Duration {
		var u syscall.Rusage
		must(0, syscall.Getrusage(syscall.RUSAGE_SELF, &u))
		return time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}
	before := used()
	work()
	return int((used() - before).Milliseconds())
}

// timed returns the virtual time and the processor time of work.
func timed(ctx context.Context, work func()) costs {
	began := env.Now(ctx)
	computed := processorTime(work)
	return costs{waitTime: int(env.Since(ctx, began).Milliseconds()), "milliseconds of processor time": computed}
}

// simulateFar is simulate with Tendermint on farLinks.
func simulateFar(t testing.TB, validators int, app application, script func(*cluster)) {
	simulateOn(t, farLinks(), "tendermint", validators, 1, app, script)
}

func holder(i int) sign.PublicKey {
	return sign.PublicKey(chain.HashOf(binary.BigEndian.AppendUint64(nil, uint64(i))))
}

// farJoin fetches a state of so many entries from one peer.
func farJoin(t *testing.T, entries int) (found costs) {
	const records kvledger.Table[sign.PublicKey, []byte] = "records"
	app := application{Init: func(c *kvledger.Context, _ kvledger.Genesis) error {
		for i := range entries {
			records.Set(c, holder(i), make([]byte, 200))
		}
		return nil
	}}
	simulateFar(t, 1, app, func(c *cluster) {
		var size int
		c.BeforeStart = func(_ int, cfg *config) {
			encode := cfg.Encode
			cfg.Encode = func(s kvledger.State) iter.Seq[[]byte] { return noteSize(encode(s), &size) }
		}
		c.Start(0)
		c.Reach(30, 0)
		cfg := must(c.Config(c.Ctx, 1))
		found = timed(c.Ctx, func() { must(node.Join(c.Ctx, cfg)) })
		found["KiB of state"] = size >> 10
		c.Crash(1)
	})
	return found
}

// noteSize raises size to the number of bytes that a pass has read.
func noteSize(chunks iter.Seq[[]byte], size *int) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		read := 0
		for chunk := range chunks {
			read += len(chunk)
			*size = max(*size, read)
			if !yield(chunk) {
				return
			}
		}
	}
}

// farTransport delays each request by a round trip.
type farTransport struct{ directTransport }

func (f *farTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if err := env.Sleep(r.Context(), farRoundTrip); err != nil {
		return nil, err
	}
	return f.directTransport.RoundTrip(r)
}

// farLightClient verifies the newest block after so many validator changes.
func farLightClient(t *testing.T, changes int) (found costs) {
	simulateFar(t, 1, restaking(), func(c *cluster) {
		c.Start(0)
		c.Reach(chain.BlockNo(changes), 0)
		verifier := must(light.NewVerifier(must(builtin.Catalog().Lookup("tendermint")).Protocol, c.Genesis))
		transport := &farTransport{directTransport{Handler: lighthttp.Handler(c.Node(0))}}
		source := lighthttp.Source{URL: "http://node.example", Client: &http.Client{Transport: transport}}
		client := must(light.New(light.Config{Genesis: c.Genesis, Verifier: verifier, Source: source, TrustPeriod: light.Forever}))
		found = timed(c.Ctx, func() { must(client.Verify(c.Ctx, 0)) })
		found[lightRequests] = transport.requests
		found["changes"] = int(client.Trust().Changes)
	})
	return found
}

const present service.Query[int, bool] = "present"

// farService is a cluster of three under Raft, with a client of its own.
type farService struct {
	scope   *registry.Scope
	members [4]serviceMember // the last has not joined
	ids     []string
	client  *service.Client[padded, bool]
}

func simulateService(t *testing.T, script func(context.Context, *farService)) {
	over := errors.New("the script is over")
	run := func(ctx context.Context, s *registry.Scope) error {
		f, net := &farService{scope: s}, simnet.New(farLinks())
		for i := range f.members {
			id := service.IDOf(nodetest.Key(i).Public())
			f.ids = append(f.ids, string(id))
			f.members[i].config = service.Config{
				Node: must(service.NewNode(ctx, s, service.NodeConfig{
					Network: must(net.Join(ctx, id, simnet.NodeConfig{AcceptMax: 4096})), Store: store.NewMemory(), Key: nodetest.Key(i),
				})),
				Protocol: must(builtin.Catalog().Lookup("raft")).Protocol, Peers: f.ids[:1], Join: i > 0, Tune: compactOften,
				Authorize: func(service.ID) service.Access { return service.AdminAccess },
				Queries:   []service.Handler{present.Handle(func(*stm.Tx, int) (bool, error) { return true, nil })},
			}
		}
		f.members[0].open(ctx, s)
		f.add(ctx, 1)
		f.add(ctx, 2)
		network := must(net.Join(ctx, service.IDOf(nodetest.Key(len(f.members)).Public()), simnet.NodeConfig{}))
		f.client = must(service.Dial[padded, bool](ctx, s, service.ClientConfig{Network: network, Peers: f.ids[:1]}))
		must(0, write(ctx, f))
		script(ctx, f)
		return over
	}
	report := sim.Run(1, func(ctx context.Context) error { return registry.Run(ctx, run) }, sim.StepsMax(100_000_000))
	require.ErrorIs(t, report.Err, over)
}

// add returns once a new voter has caught up.
func (f *farService) add(ctx context.Context, i int) {
	change := registry.Fork(f.scope, "add", func(ctx context.Context) (int, error) {
		return 0, f.members[0].ChangeMembers(ctx, service.MemberChange{Add: f.ids[i : i+1]})
	})
	f.members[i].open(ctx, f.scope)
	must(change.Wait(ctx))
}

func write(ctx context.Context, f *farService) error {
	_, err := f.client.Propose(ctx, padded{make([]byte, 128)})
	return err
}

func query(ctx context.Context, f *farService) error {
	_, err := present.Ask(ctx, f.client, 0)
	return err
}

// farRequests measures so many concurrent requests of one client, and a lone one.
func farRequests(request func(context.Context, *farService) error) func(*testing.T, int) costs {
	return func(t *testing.T, count int) (found costs) {
		simulateService(t, func(ctx context.Context, f *farService) {
			lone := timed(ctx, func() { must(0, request(ctx, f)) })
			found = timed(ctx, func() {
				must(0, registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
					for range count {
						s.Go("caller", func(ctx context.Context) error { return request(ctx, f) })
					}
					return nil
				}))
			})
			found["milliseconds of a lone request"] = lone[waitTime]
		})
		return found
	}
}

// farSnapshot adds a member to a service with so many MiB of state.
func farSnapshot(t *testing.T, mib int) (found costs) {
	simulateService(t, func(ctx context.Context, f *farService) {
		for range 8 * mib {
			must(f.client.Propose(ctx, padded{make([]byte, 128<<10)}))
		}
		found = timed(ctx, func() { f.add(ctx, 3) })
	})
	return found
}

// BenchmarkDelegators measures a block with a bond, and one that ends a period.
func BenchmarkDelegators(b *testing.B) {
	terms := staking.Params{Unit: 100, Reward: 1000, Seats: 4, Period: 1000, Unbonding: 2000}
	validator, owner := kvledgertest.Key(0).Public(), kvledgertest.Key(9)
	for _, delegators := range []int{2000, 20_000} {
		app := application{
			Name: "growth", Rules: 2, Tables: staking.Tables(), Begin: terms.Begin, TrustPeriod: terms.TrustPeriod(),
			Execute: func(c *kvledger.Context, _ transaction) error { return terms.Bond(c, validator, 1000) },
			Init: func(c *kvledger.Context, _ kvledger.Genesis) error {
				err := cmp.Or(bank.Mint(c, owner.Public(), 1e9), terms.Init(c, func(sign.PublicKey) sign.PublicKey { return owner.Public() }))
				for i := 0; i < delegators && err == nil; i++ {
					c.Sender = holder(i)
					err = cmp.Or(bank.Mint(c, c.Sender, 200), terms.Bond(c, validator, 100))
				}
				return err
			},
		}
		b.Run(fmt.Sprint(delegators), func(b *testing.B) {
			c := kvledgertest.New(b, app, kvledger.Genesis{})
			b.Run("bond", computing(func(b *testing.B) { require.Empty(b, must(c.Send(owner, transaction{})).Reason) }))
			b.Run("period", computing(func(*testing.B) { c.Advance(time.Duration(terms.Period) * time.Second) }))
		})
	}
}

// BenchmarkSimulatedChain measures the simulator on idle validators that are all connected, with their start.
func BenchmarkSimulatedChain(b *testing.B) {
	for _, size := range []struct{ validators, blocks int }{{4, 60}, {4, 600}, {4, 5}, {40, 5}} {
		b.Run(fmt.Sprintf("validators=%d/blocks=%d", size.validators, size.blocks), computing(func(b *testing.B) {
			simulateFar(b, size.validators, application{}, func(c *cluster) {
				validators := c.Except(size.validators)
				c.Start(validators...)
				c.Reach(chain.BlockNo(size.blocks), validators...)
			})
		}))
	}
}

// computing returns a benchmark that also reports the processor time of work.
func computing(work func(*testing.B)) func(*testing.B) {
	return func(b *testing.B) {
		milliseconds := processorTime(func() {
			for b.Loop() {
				work(b)
			}
		})
		b.ReportMetric(float64(milliseconds)/float64(b.N), "cpu-ms/op")
	}
}
