package registry_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// These tests run the patterns for servers of docs/migrating/from-errgroup.md where their naive forms fail.

func TestServerPatternWaitsInASimulation(t *testing.T) {
	simulated(t, func(ctx context.Context, t require.TestingT) {
		from := env.Now(ctx)
		signalled, cancel := env.WithTimeout(ctx, time.Hour)
		defer cancel()
		require.NoError(t, registry.Run(signalled, func(ctx context.Context, _ *registry.Scope) error {
			waitForStop(ctx)
			return nil
		}, registry.WithOrderedStop(time.Second)))
		require.Equal(t, time.Hour, env.Since(ctx, from))
	})
}

// slowToClose is a request whose older release honours its deadline, which comes after the grace of the scope.
func slowToClose(_ context.Context, s *registry.Scope) error {
	for _, closing := range []time.Duration{time.Hour, time.Millisecond} {
		open := func(context.Context) (time.Duration, error) { return closing, nil }
		if _, err := registry.Acquire(s, "upstream", open, env.Sleep); err != nil {
			return err
		}
	}
	return nil
}

func TestRequestPatternSurvivesLateFailures(t *testing.T) {
	const requests = 3
	simulated(t, func(ctx context.Context, t require.TestingT) {
		var answers, lateFailures int
		request := func(ctx context.Context) error {
			from := env.Now(ctx)
			err := runRequest(ctx, slowToClose, func(err error) {
				if errors.As(err, new(*registry.StuckError)) && env.Since(ctx, from) == time.Second {
					answers++
				}
			})
			if errors.Is(err, context.DeadlineExceeded) {
				lateFailures++
			}
			return nil
		}
		require.NoError(t, registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			for range requests {
				s.Go("request", request)
				if err := env.Sleep(ctx, time.Minute); err != nil {
					return err
				}
			}
			return nil
		}))
		require.Equal(t, requests, answers)
		require.Equal(t, requests, lateFailures)
	})
}

// The clean-up ends only once the client has its whole answer.
func TestServerPatternAnswersBeforeASlowCleanUp(t *testing.T) {
	answered := stm.NewVar(false)
	server := httptest.NewServer(scoped(func(_ context.Context, s *registry.Scope, _ *http.Request) error {
		open := func(context.Context) (*stm.Var[bool], error) { return answered, nil }
		_, err := registry.Acquire(s, "upstream", open, deaf)
		return err
	}))
	defer server.Close()
	defer answered.Store(t.Context(), true)
	client := server.Client()
	client.Timeout = time.Minute
	response, err := client.Get(server.URL)
	require.NoError(t, err)
	defer response.Body.Close()
	_, err = io.ReadAll(response.Body)
	require.NoError(t, err)
	require.Equal(t, http.StatusInternalServerError, response.StatusCode)
	require.True(t, response.Close, "the next request must not wait behind this one")
}
