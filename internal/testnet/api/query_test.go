package api

import (
	"net/http"
	"path"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestQueryRefusesAnAnswerAboutAnotherKey(t *testing.T) {
	node := NewHandler(newFake(), Extra{Metrics: http.NotFoundHandler(), Routes: []Route{
		JSON("GET /query/{key...}", "", func(r *http.Request) (Value, error) {
			key := r.PathValue("key")
			if strings.Contains(key, "absent") {
				return Value{}, NotFound("%.200q has no value at height 4", key)
			}
			return Value{Key: key, Value: "7"}, nil
		}),
	}})
	direct := endless(t, node.ServeHTTP)
	rewriting := endless(t, func(w http.ResponseWriter, r *http.Request) {
		r.URL.Path = path.Clean(r.URL.Path)
		r.URL.RawPath = ""
		node.ServeHTTP(w, r)
	})
	long := "t/absent" + strings.Repeat("é", 200)
	for query, changed := range map[string]bool{
		"t/a": false, "t/\xff\"?%": false, "t/absent\xff\"\n": false, long: false,
		"t/a//b": true, "t@prefix1/x/../a": true, "t/absent//b": true, "../status": true,
	} {
		want, wantErr := direct.Query(t.Context(), query, "")
		if strings.Contains(query, "absent") {
			require.ErrorContains(t, wantErr, "has no value", query)
		} else {
			require.Equal(t, "7", want.Value, query)
		}
		got, err := rewriting.Query(t.Context(), query, "")
		if changed {
			require.ErrorContains(t, err, "a proxy must pass paths on unchanged", query)
			continue
		}
		require.Equal(t, wantErr, err, query)
		require.Equal(t, want, got, query)
	}
	v, err := direct.Query(t.Context(), "..", "")
	require.NoError(t, err)
	require.Equal(t, "..", v.Key)
}
