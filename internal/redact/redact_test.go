package redact

import (
	"cmp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func TestURL(t *testing.T) {
	for address, want := range map[string]string{ // empty: unchanged
		"https://me:secret@host:1/chain": "https://***@host:1/chain",
		"https://token@host":             "https://***@host",
		"me:secret@host":                 "***@host",
		"me:a://b@host":                  "***@host",
		"http://me@home:a@b@host":        "http://***@host",
		"http://me:/a?b#c %zz\n@host":    "http://***@host",
		"http://me:12/34@host":           "http://***@host",
		"http://[::1]:7700/chain":        "",
		"http://host/@chain":             "",
	} {
		require.Equal(t, cmp.Or(want, address), URL(address))
	}
}

func TestText(t *testing.T) {
	for message, want := range map[string]string{ // empty: unchanged
		`was given "HTTP://me@home:a/b@host:1"`:            `was given "HTTP://***@host:1"`,
		"open https:/me:1234@host/db: no such file":        "open https:/***@host/db: no such file",
		`Get "http://host:7700/query/names@back": refused`: "",
		`Get "http://[::1]:7700/query/a:b@c": refused`:     "",
		`"users:bob@example.org" has no value`:             "",
	} {
		require.Equal(t, cmp.Or(want, message), Text(message))
	}
}
