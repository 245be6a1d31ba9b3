package api

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func (f *fake) SubmitBatch(ctx context.Context, raws [][]byte) []error {
	errs := make([]error, len(raws))
	for i, raw := range raws {
		_, errs[i] = f.Submit(ctx, raw)
	}
	return errs
}

func TestBatchHasAResultForEachTransaction(t *testing.T) {
	f := newFake()
	c, _, _ := serve(t, f)
	errs := c.SubmitBatch(t.Context(), [][]byte{[]byte("ok 1"), []byte("bad"), []byte("ok 2")})
	require.Equal(t, []error{nil, &StatusError{http.StatusBadRequest, "refused: " + errFake.Error()}, nil}, errs)
	require.Equal(t, 2, f.taken.Load(t.Context()))
}

func TestUnreadableTransactionFailsAlone(t *testing.T) {
	f := newFake()
	status, answer := ask(f, http.MethodPost, "/txs", `{"txs":["xyz","","`+strings.Repeat("00", TxBytesMax+1)+`","6f6b"]}`)
	require.Equal(t, http.StatusOK, status)
	var got BatchResults
	require.NoError(t, json.Unmarshal([]byte(answer), &got))
	require.Len(t, got.Results, 4)
	for i, want := range []string{"400 .*tx is", "400 .*tx is", "413 .*65537 bytes, limit is 65536", "202 $"} {
		require.Regexp(t, want, fmt.Sprint(got.Results[i].Status, " ", got.Results[i].Error))
	}
	require.Equal(t, 1, f.taken.Load(t.Context()))
}

func TestMalformedBatchSubmitsNothing(t *testing.T) {
	for want, rest := range map[string]string{
		"want {":                      `,`,
		"513 transactions, want 1 to": strings.Repeat(`,"6f6b"`, BatchMax) + `]}`,
		"bytes: send smaller batches": strings.Repeat(" ", SignedBytesMax) + `]}`,
	} {
		f := newFake()
		status, answer := ask(f, http.MethodPost, "/txs", `{"txs":["6f6b"`+rest)
		require.Equal(t, 4, status/100)
		require.Contains(t, answer, want)
		require.Zero(t, f.taken.Load(t.Context()))
	}
}
