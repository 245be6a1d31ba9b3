package main

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/service"
)

// childVariable makes the test binary run as kv.
const childVariable = "SYNOD_KV_CHILD"

func TestMain(m *testing.M) {
	if os.Getenv(childVariable) != "" {
		main()
		return
	}
	registrytest.NoLeaks(m)
}

func run(t *testing.T, args ...string) (string, error) {
	var out bytes.Buffer
	cmd := newCommand()
	cmd.SetOut(&out)
	cmd.SetArgs(append([]string{}, args...))
	err := cmd.ExecuteContext(t.Context())
	return out.String(), err
}

func TestTour(t *testing.T) {
	for _, name := range protocols().Names() {
		if !long.Runs(name, "raft", "tendermint") {
			continue
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var args []string
			if name != "raft" { // the default
				args = []string{"--consensus", name}
			}
			out, err := run(t, args...)
			require.NoError(t, err)
			require.Equal(t, "ada was 1\nthe leader is down\nada is 3\ngrace is 2\n", out)
		})
	}
	_, err := run(t, "--consensus", "leaderschedule")
	require.ErrorIs(t, err, catalog.ErrUnknown)
}

type exchange struct {
	request, body string
	status        int
	want          string
}

func exchanges() []exchange {
	return []exchange{
		{"GET /kv/a/b", "", 404, `"revision":0`},
		{"PUT /kv/a/b?if-revision=0", "<ü>\r\n", 200, `{"value":"<ü>\r\n","revision":1,"changed":true}`},
		{"PUT /kv/a/b?if-revision=0", "x", 412, `"revision":1,"changed":false`},
		{"PUT /kv/a/b?if=", "x", 412, `"revision":1`},
		{"PUT /kv/a/b?if=%3C%C3%BC%3E%0D%0A", "007", 200, `"previous":{"value":"<ü>\r\n","revision":1}`},
		{"PUT /kv/a/b?iff=1", "x", 400, `\"iff\" is unknown`},
		{"PUT /kv/a/b?if=1;2", "x", 400, "semicolon"},
		{"PUT /kv/a/b?if-revision=x", "x", 400, "must be a number"},
		{"PUT /kv/a/b", "\xff", 400, "UTF-8"},
		{"PUT /kv/a/b", strings.Repeat("v", valueBytesMax+1), 413, "1048577 bytes, limit is 1048576"},
		{"PUT /kv/", "x", 400, "the key has 0 bytes"},
		{"GET /kv/a/b?timeout=5", "", 400, "such as 30s"},
		{"GET /kv/a/b", "", 200, `{"value":"007","revision":4}`},
		{"DELETE /kv/a/b?if=007", "", 200, `"changed":true`},
		{"GET /kv/a/b", "", 404, ""},
		{"GET //status", "", 307, ""},
		{"PUT //kv/a/b", "x", 307, ""},
		{"PUT //kv/a//b", "x", 400, "only a key may contain"},
		{"PUT /status/../kv/a//b", "x", 400, "only a key may contain"},
		{"GET /status", "", 200, `"lag":`},
		{"GET /health", "", 200, `{"healthy":true`},
		{"GET /metrics", "", 200, "synod_service_commands_total{"},
		{"GET /metrics", "", 200, "synod_log_dropped_lines_total 0"},
		{"GET /kv/", "", 200, `{"entries":[]}`},
		{"GET /kv?limit=0", "", 400, "from 1 to 10000"},
		{"GET /members", "", 200, `"learner":false`},
		{"POST /members", `{"ad": []}`, 400, "unknown field"},
		{"POST /members", `{"add": ["nowhere"]}`, 400, "ID@HOST:PORT"},
		{"DELETE /members/nobody", "", 400, "not a member"},
		{"POST /leader/nobody", "", 400, "not another voter"},
		{"POST /fence", "", 400, "?cluster=default"},
		{"POST /fence?cluster=default", "", 200, `"fenced":true`},
		{"GET /kv/a/b", "", 410, "fenced"},
		{"GET /kv/a/b?stale=true", "", 404, ""},
		{"GET /health", "", 503, "fenced"},
		{"GET /backup", "", 200, "synod snapshot"},
	}
}

// A client must neither repeat such a write under a new key, nor take it for one without effect.
func TestDroppedResultIsAConflictThatMayHaveTakenEffect(t *testing.T) {
	w, dropped := httptest.NewRecorder(), func(context.Context, http.ResponseWriter, *http.Request) error { return service.ErrResult }
	route(dropped, requestLimit)(w, httptest.NewRequest(http.MethodPut, "/kv/a", nil))
	require.Equal(t, http.StatusConflict, w.Code)
	require.Contains(t, w.Body.String(), `"uncertain":true`)
}

func TestHTTP(t *testing.T) {
	protocol, err := protocols().Lookup("raft")
	require.NoError(t, err)
	require.NoError(t, localCluster(t.Context(), protocol, func(ctx context.Context, members []member) error {
		server := httptest.NewServer(api{members[1]}.handler())
		defer server.Close()
		watch, err := server.Client().Get(server.URL + "/watch/a/b")
		require.NoError(t, err)
		defer watch.Body.Close()
		lines, handler := json.NewDecoder(watch.Body), api{members[0]}.handler()
		var seen entry
		require.NoError(t, lines.Decode(&seen))
		for _, x := range exchanges() {
			if x.request == "POST /fence" {
				checkConditions(ctx, t, handler)
				checkListing(ctx, t, handler)
				checkKeysAsGiven(ctx, t, members[0], server)
				checkTimeoutReplacesTheQuorumCheck(ctx, t, members[0])
			}
			method, target, _ := strings.Cut(x.request, " ")
			w := httptest.NewRecorder()
			handler.ServeHTTP(w, httptest.NewRequestWithContext(ctx, method, target, strings.NewReader(x.body)))
			require.Equal(t, x.status, w.Code, "%s: %s", x.request, w.Body)
			require.Contains(t, w.Body.String(), x.want, x.request)
			require.Equal(t, x.request == "GET /backup", w.Result().Header.Get("Backup-Index") != "")
			if x.request == "GET /backup" {
				require.EqualValues(t, w.Body.Len(), w.Result().ContentLength)
			}
			if r := (result{}); json.Unmarshal(w.Body.Bytes(), &r) == nil && r.Changed {
				require.NoError(t, lines.Decode(&seen))
				require.Equal(t, r.entry, seen)
			}
		}
		return nil
	}))
}

// Each overwrite has a result of 2 MiB, so the first ones are dropped. Followers forward them.
func TestKeyOutlivesItsLargeResult(t *testing.T) {
	if !long.On() {
		t.Skip("needs -long")
	}
	protocol, err := protocols().Lookup("raft")
	require.NoError(t, err)
	require.NoError(t, localCluster(t.Context(), protocol, func(ctx context.Context, members []member) error {
		put := func(n int) int {
			w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, "PUT", "/kv/a?timeout=1m", strings.NewReader(strings.Repeat("v", valueBytesMax)))
			r.Header.Set("Idempotency-Key", strconv.Itoa(n))
			api{member: members[n%len(members)]}.handler().ServeHTTP(w, r)
			return w.Code
		}
		for n := range 20 {
			require.Equal(t, http.StatusOK, put(n))
		}
		require.Equal(t, []int{http.StatusConflict, http.StatusOK}, []int{put(1), put(19)})
		e, err := members[0].get(ctx, "a")
		require.EqualValues(t, 20, e.Revision)
		return err
	}))
}
