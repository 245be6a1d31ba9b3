package cli

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/cointest"
	"github.com/synodkit/synod/node/health"
)

// nodeWithEveryState returns the URL of a node that has an active, an absent, a leaving and a jailed validator.
func nodeWithEveryState(t *testing.T) string {
	seats := []api.Validator{
		{Name: "node0", Key: "a0", Address: "a0", Weight: 700_000},
		{Name: "node1", Key: "a1", Address: "a1", Weight: 200_000},
		{Name: "\x1b[2Jx\n", Key: "a2", Address: "a2", Weight: 100_000},
	}
	answers := map[string]any{
		"/validators": api.Seats{
			Current: api.Validators{Epoch: 7, Validators: seats}, Upcoming: seats[:2], Former: []api.Validator{{Name: "node3", Key: "a3"}},
		},
		"/consensus": api.Consensus{Quorum: 666_667, SpareWeight: new(uint64(133_333)), Participation: []health.Validator{
			{Key: "a0", Weight: 700_000, Presence: health.PresenceActive},
			{Key: "a1", Weight: 200_000, Presence: health.PresenceAbsent, LastSeen: time.Date(2027, 1, 2, 15, 4, 5, 0, time.UTC)},
			{Key: "a2", Weight: 100_000, Presence: health.PresenceActive},
		}},
		"/ledger":                   api.Ledger{Tables: []string{"staking.validators"}},
		"/query/staking.validators": api.Value{Value: `{"entries":[{"key":"a2","value":{"Jailed":true}},{"key":"a3","value":{"Jailed":true}}]}`},
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_ = json.NewEncoder(w).Encode(answers[r.URL.Path])
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func TestValidatorsOnATerminal(t *testing.T) {
	status, screen := onTerminal(t, cointest.App(), "validators", "--node", nodeWithEveryState(t))
	require.Zero(t, status, screen)
	require.Equal(t, `Validators in epoch 7: 1 active, 1 absent, 1 leaving, 1 jailed.
Weight that may still fail: 133,333 of 1,000,000.

Validator   State     Weight  Share  Remark
node0       active   700,000  70.0%
node1       absent   200,000  20.0%  last seen 2027-01-02 15:04:05 UTC
\x1b[2Jx\n  leaving  100,000  10.0%  jailed or retired; keep its node running
node3       jailed                   jailed or retired until its owner sends unjail

Validator   Address
node0       a0
node1       a1
\x1b[2Jx\n  a2
node3       a3

Hash of the set  0000000000000000000000000000000000000000000000000000000000000000
`, screen)
}

func TestValidatorsGivesProgramsOnlyTheSeats(t *testing.T) {
	url, hash := nodeWithEveryState(t), chain.Hash{}.String()
	require.Equal(t, "epoch 7 set "+hash+"\nnode0 a0 weight 700000\nnode1 a1 weight 200000\n[2Jx a2 weight 100000\n", mustRun(t, "validators", "--node", url))

	_, screen := onTerminal(t, cointest.App(), "validators", "--node", url, "--json")
	require.Equal(t, `{"epoch":7,"hash":"`+hash+`","validators":[{"name":"node0","key":"a0","address":"a0","weight":700000},`+
		`{"name":"node1","key":"a1","address":"a1","weight":200000},{"name":"\u001b[2Jx\n","key":"a2","address":"a2","weight":100000}]}`+"\n", screen)
}
