package dashboard

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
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

func TestAnAddressIsFoundInEverySpelling(t *testing.T) {
	address := strings.Repeat("ab", 32)
	for typed, want := range map[string]string{strings.ToUpper(address): address, "0x" + address: address, "Bob": "Bob"} {
		path, err := routeOf("account", typed)
		require.NoError(t, err)
		require.Equal(t, "/account/"+want, path)
	}
}
