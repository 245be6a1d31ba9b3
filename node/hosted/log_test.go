package hosted_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/request"
)

// Two of three members run. Each in turn has the wrong clock, and each in turn is away for a while.
func TestWrongClockWithAMemberDown(t *testing.T) {
	for _, skew := range []time.Duration{24 * time.Hour, -time.Minute} {
		for wrong := range 2 {
			t.Run(fmt.Sprint(skew, wrong), func(t *testing.T) {
				simulate(t, sample("zab", "zab raft"), func(c *cluster) {
					c.Genesis.Keys = c.Genesis.Keys[:3]
					c.At[wrong].StepClock(skew)
					c.Start(0, 1)
					c.Reach(1, 0, 1)
					for _, away := range []int{0, 1} {
						c.Crash(away)
						c.Sleep(2 * time.Second)
						c.Start(away)
						c.Reach(c.Height(1-away)+3, 0, 1)
						c.InDelta(uint64(c.Genesis.SlotAt(env.Now(c.Ctx))), uint64(c.Tip(0).Point.Slot), 1)
					}
				})
			})
		}
	}
}

// withhold announces blocks, and takes as long as it may to send none.
func withhold(ctx context.Context, conn p2p.Conn, asked *int) error {
	type answer struct {
		_            struct{} `cbor:",toarray"`
		Base, Tip    uint64
		Certificates [][]byte
	}
	kind := request.Kind[[2]uint64, answer]{Name: "committed", Version: 1, QuestionBytes: 24, AnswerBytes: 64, Within: time.Minute}
	return kind.Serve(ctx, conn, func(ctx context.Context, q [2]uint64) (_ answer, err error) {
		if q[1] > 0 {
			*asked++
			err = env.Sleep(ctx, 29*time.Second)
		}
		return answer{Tip: 1e9}, err
	})
}

func TestSlowStrangersDoNotHoldUpAFullNode(t *testing.T) {
	simulate(t, "raft", func(c *cluster) {
		c.Genesis.Keys = c.Genesis.Keys[:1]
		c.Tune = func(_ int, _ *config, h *hosted.Config) { h.Standby = true }
		asked := 0
		c.BeforeStart = func(i int, cfg *config) {
			if i != 0 && i != 4 {
				cfg.Engine.Sessions[0].Serve = func(ctx context.Context, conn p2p.Conn) error { return withhold(ctx, conn, &asked) }
			}
		}
		c.Start(0, 1, 2, 3)
		c.Reach(3, 0)
		c.Start(4)
		for range 5 {
			c.Sleep(2 * time.Second)
			c.GreaterOrEqual(c.Height(4)+1, c.Height(0))
		}
		c.Positive(asked)
		c.Unblamed(4)
	})
}

// electLast restarts the leader of three members until member 2 has won an election.
func electLast(c *cluster) {
	leads := func(i int) bool {
		s, public := c.Status(i), key(i).Public()
		return s.Leader >= 0 && s.Members[s.Leader].ID == consensus.ID(public[:])
	}
	for elections := 0; !leads(2); elections++ {
		c.Less(elections, 50, "member 2 never leads")
		c.Sleep(3 * time.Second)
		for i := range 2 {
			if leads(i) {
				c.Crash(i)
				for !leads(1-i) && !leads(2) {
					c.Sleep(100 * time.Millisecond)
				}
				c.Start(i)
				c.Reach(0, i)
				break
			}
		}
	}
}

// Member 2 has the whole log, but nobody gives it the blocks before that.
func TestLeaderThatLacksBlocksHandsOver(t *testing.T) {
	simulate(t, "raft zab kraft", func(c *cluster) {
		c.Genesis.Keys = c.Genesis.Keys[:3]
		c.BeforeStart = func(_ int, cfg *config) {
			cfg.Engine.Sessions[0].Serve = func(ctx context.Context, conn p2p.Conn) error { return withhold(ctx, conn, new(int)) }
		}
		c.Start(0, 1)
		c.Reach(20, 0, 1)
		c.Start(2)
		c.Reach(0, 2)
		electLast(c)
		c.Reach(c.Height(0)+3, 0, 1)
		c.Less(c.Height(2), chain.BlockNo(20))
	})
}

func TestLeaderWhoseLedgerHasHaltedHandsOver(t *testing.T) {
	const haltAt = chain.BlockNo(5)
	simulate(t, "raft zab kraft", func(c *cluster) {
		c.Genesis.Keys = c.Genesis.Keys[:3]
		c.BeforeStart = func(i int, cfg *config) {
			if i == 2 {
				cfg.HaltAt = haltAt
			}
		}
		c.Start(0, 1, 2)
		c.Reach(haltAt+3, 0, 1)
		electLast(c)
		c.Reach(c.Height(0)+3, 0, 1)
		c.Equal(haltAt, c.Height(2))
	})
}
