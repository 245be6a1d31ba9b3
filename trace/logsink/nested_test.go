package logsink

import (
	"bytes"
	"errors"
	"io/fs"
	"log/slog"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

type login struct {
	User  string
	Token string `log:"-"`
	Err   error
	Last  *login `log:",omitempty"`
}

func TestTagsHoldBehindPointersAndInFields(t *testing.T) {
	var out bytes.Buffer
	h, denied := slog.NewTextHandler(&out, nil), login{User: "ann", Token: "secret", Err: errors.New("denied")}
	denied.Last = &denied
	To[*login](h, "")(t.Context(), &denied)
	To[struct{ Login login }](h, "")(t.Context(), struct{ Login login }{denied})
	require.NotContains(t, out.String(), "secret")
	first, second, _ := strings.Cut(out.String(), "\n")
	require.Contains(t, first, "level=ERROR msg=login user=ann err=denied last.user=ann")
	require.Contains(t, second, "login.user=ann login.err=denied")
}

func TestNilEventsAndErrors(t *testing.T) {
	var out bytes.Buffer
	h := slog.NewTextHandler(&out, nil)
	To[error](h, "")(t.Context(), nil)
	To[*login](h, "")(t.Context(), nil)
	To[login](h, "")(t.Context(), login{Err: (*fs.PathError)(nil)})
	require.Equal(t, 3, strings.Count(out.String(), "level=INFO"))
}
