package api

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
)

func TestBusyRoutesLeaveRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var computing atomic.Int32
		done := make(chan struct{})
		h := NewHandler(newFake(), Extra{Metrics: http.NotFoundHandler(), Routes: []Route{
			JSON("GET /health", "", func(*http.Request) (Probe, error) { return Probe{}, nil }),
			JSON("GET /costly", "", func(*http.Request) (Probe, error) {
				computing.Add(1)
				<-done
				return Probe{}, nil
			}),
		}})
		call := func(method, path string, body io.Reader) int {
			w := httptest.NewRecorder()
			h.ServeHTTP(w, httptest.NewRequest(method, path, body))
			return w.Code
		}
		stalled, sender := io.Pipe()
		defer sender.Close()
		for range requestsMax {
			go call("POST", "/tx", stalled)
		}
		synctest.Wait()
		require.Equal(t, http.StatusAccepted, call("POST", "/tx", strings.NewReader("ok")))

		for range requestsMax {
			go call("GET", "/costly", nil)
		}
		synctest.Wait()
		require.EqualValues(t, turnsMax, computing.Load())
		require.Equal(t, http.StatusServiceUnavailable, call("POST", "/tx", strings.NewReader("ok")))
		require.Equal(t, http.StatusOK, call("GET", "/health", nil))
		close(done)
		synctest.Wait()
		require.EqualValues(t, requestsMax, computing.Load())
	})
}

func TestClientJoinsPages(t *testing.T) {
	c, _, _ := serve(t, newFake()) // has 100 blocks, and lists one at a time
	for from, want := range map[uint64]int{1: 5, 98: 3, 101: 0} {
		blocks, err := c.ChainPages(t.Context(), from, 5)
		require.NoError(t, err)
		require.Len(t, blocks, want)
	}
}
