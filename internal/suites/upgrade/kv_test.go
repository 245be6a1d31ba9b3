//go:build wide

package upgrade

import (
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/suites/upgrade/recordingtest"
	"github.com/synodkit/synod/internal/testport"
)

// Today's kv also opens the directory of every release, and reads the entry in it.
func TestKVInterfacesRemain(t *testing.T) {
	if needRelease(t).serviceProtocols == "" {
		t.Skip("the release's kv has no server")
	}
	t.Run("commands", func(t *testing.T) {
		needNewest(t)
		requireNames(t, "kv", "serve", func(binary string) []string {
			return append(commandLines(t, binary, ""), nameSet(t, routeName, run(t, binary, "serve", "--help"))...)
		})
	})
	t.Run("keys", func(t *testing.T) {
		type member struct {
			ID   string
			Keys map[string][]string
		}
		site, before := recordingtest.Written(t, source, 2, func(site recordingtest.Site) member {
			id := strings.TrimSpace(run(t, released("kv"), "init", site.Dir))
			return member{id, kvKeys(t, site, released("kv"), id, "old")}
		})
		after := kvKeys(t, site, current("kv"), before.ID, "new")
		requireKept(t, "kv keys", flatten(before.Keys), flatten(after))
	})
}

// kvKeys runs a cluster of one member, creates an entry, and returns the JSON keys of the answers.
func kvKeys(t *testing.T, site recordingtest.Site, binary, id, entry string) map[string][]string {
	m := newServer(t, "kv", site.Port)
	m.start(binary, "serve", "--dir", site.Dir, "--peers", id+"@"+testport.Address(site.Port+1), "--http", m.address, "--timeout", "200ms")
	awaitAnswers(m)
	written, err := m.request("PUT", "/kv/"+entry+"?if-revision=0&timeout=1m")
	require.NoError(t, err)
	all := answers(m, []string{"/kv/old", "/kv/old?stale=true", "/status", "/members"})
	all["PUT"] = written
	all["error"], err = m.request("GET", "/status?unknown=1")
	require.ErrorContains(t, err, "400")
	stop(syscall.SIGTERM, m)
	return keysOf(t, all)
}
