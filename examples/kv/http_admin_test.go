package main

import (
	"context"
	"net/http"
	"net/url"
	"testing"

	"github.com/stretchr/testify/require"
)

// checkTimeoutReplacesTheQuorumCheck makes the check fail by an ended context. It uses the cluster of TestHTTP.
func checkTimeoutReplacesTheQuorumCheck(ctx context.Context, t *testing.T, m member) {
	ctx, cancel := context.WithCancel(ctx)
	cancel()
	a := api{member: m}
	require.ErrorIs(t, a.checkQuorumUnlessTimed(ctx, &http.Request{}), context.Canceled)
	require.NoError(t, a.checkQuorumUnlessTimed(ctx, &http.Request{Form: url.Values{"timeout": {"2m"}}}))
}
