package dashboard

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/api"
)

func TestSendGivesUpWhileTheServerCanStillAnswer(t *testing.T) {
	const serverLimit = 20 * time.Second
	synctest.Test(t, func(t *testing.T) {
		d := &Dashboard{config: Config{
			Accounts: []Account{{Name: "alice"}},
			Nodes: func(context.Context) ([]Node, error) {
				return []Node{{URL: "http://node.invalid", State: Running}}, nil
			},
			Send: func(ctx context.Context, _ *api.Client, _ Order) (chain.Hash, error) {
				return chain.Hash{}, env.Sleep(ctx, serverLimit) // as if another command held the key's lock
			},
		}}
		_, err := d.send(httptest.NewRequest(http.MethodPost, "/api/send", strings.NewReader(`{"from": "alice"}`)))
		require.ErrorContains(t, err, "deadline")
	})
}
