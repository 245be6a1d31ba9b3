package cli

import (
	"fmt"
	"net/http"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/home"
)

// latePolicy refuses connections until a time, as a NetworkPolicy does with those of a new pod.
type latePolicy struct {
	admits time.Time
	node   directHandler
}

func (p latePolicy) RoundTrip(r *http.Request) (*http.Response, error) {
	if time.Now().Before(p.admits) {
		return nil, syscall.ECONNREFUSED
	}
	return p.node.RoundTrip(r)
}

func TestRestoreWaitsUntilItsPodIsAdmitted(t *testing.T) {
	var o restoreOptions
	o.home = unnamedFolders(t, 1)[0]
	g, err := home.ReadGenesis(o.home)
	require.NoError(t, err)
	for delay, want := range map[time.Duration]error{5 * time.Second: nil, time.Minute: syscall.ECONNREFUSED} {
		synctest.Test(t, func(t *testing.T) {
			n, err := api.NewClient("http://127.0.0.1:1")
			require.NoError(t, err)
			n.HTTP().Transport = latePolicy{time.Now().Add(delay), func(w http.ResponseWriter, _ *http.Request) {
				fmt.Fprintf(w, `{"genesis": %q}`, g.Hash())
			}}
			_, err = o.firstStatus(t.Context(), n)
			require.ErrorIs(t, err, want, delay)
		})
	}
}
