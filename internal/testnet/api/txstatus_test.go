package api

import (
	"io"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRefusalNamesTheSearchedHistory(t *testing.T) {
	c, _, _ := serve(t, newFake())
	res, err := c.send(t.Context(), http.MethodPost, "/tx", []byte("pruned"))
	require.NoError(t, err)
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	require.NoError(t, err)
	require.Equal(t, http.StatusBadRequest, res.StatusCode)
	require.Contains(t, string(body), `"searched_from":78`)
}
