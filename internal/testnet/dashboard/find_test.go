package dashboard

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLookUpShowsNoOtherKeysValue(t *testing.T) {
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"key":"t/a/b","value":"7"}`)
	}))
	defer proxy.Close()
	_, err := lookUp(t.Context(), Node{URL: proxy.URL, State: Running}, "query", "t/a//b", "/query/t%2Fa%2F%2Fb")
	require.ErrorContains(t, err, "a proxy must pass paths on unchanged")
}
