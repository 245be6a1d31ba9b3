//go:build wide

package upgrade

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim/history"
)

// sharedCounter is a counter that several clients increment and read at the same time.
type sharedCounter struct {
	history *history.History
	writes  []atomic.Int64 // that each client has had acknowledged
}

func newSharedCounter(clients int) *sharedCounter {
	return &sharedCounter{history.New(), make([]atomic.Int64, clients)}
}

// use increments and reads the counter in turn until ctx ends. It returns the first failure of a call.
func (s *sharedCounter) use(ctx context.Context, number int, client *server) error {
	for increments := true; env.Sleep(ctx, 50*time.Millisecond) == nil; increments = !increments {
		method, path := http.MethodGet, "/count?name=shared"
		if increments {
			method, path = http.MethodPost, fmt.Sprintf("/add?name=shared&id=shared-%d-%d", number, s.writes[number].Load())
		}
		err := s.history.Do(ctx, number, increments, func(context.Context) (any, error) {
			answer, err := client.request(method, path)
			if err != nil {
				return nil, err
			}
			return strconv.Atoi(answer)
		})
		if err != nil {
			return err
		}
		if increments {
			s.writes[number].Add(1)
		}
	}
	return nil
}

// nextWrites returns a condition that holds once every client has had another write acknowledged.
func (s *sharedCounter) nextWrites() func() bool {
	var before []int64
	for i := range s.writes {
		before = append(before, s.writes[i].Load())
	}
	return func() bool {
		for i := range s.writes {
			if s.writes[i].Load() == before[i] {
				return false
			}
		}
		return true
	}
}

// check returns history.ErrNotLinearizable unless a single counter could have given all answers.
func (s *sharedCounter) check(ctx context.Context) error {
	return s.history.Check(ctx, porcupine.Model{
		Init: func() any { return 0 },
		Step: func(state, increments, answer any) (bool, any) {
			count := state.(int)
			if increments.(bool) {
				count++
			}
			return answer == count, count
		},
	})
}
