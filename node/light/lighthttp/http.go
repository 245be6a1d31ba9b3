package lighthttp

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/redact"
	"github.com/synodkit/synod/node/light"
)

const pageBytesMax = 1 << 20

// Handler serves a source, such as a node. Mount it at "/light/".
func Handler(src light.Source) http.Handler {
	mux := http.NewServeMux()
	certificate := encoded(src.Certificate)
	mux.HandleFunc("GET /light/certificate/latest", func(w http.ResponseWriter, r *http.Request) { serve(w, r, "0", certificate) })
	mux.HandleFunc("GET /light/certificate/{height}", func(w http.ResponseWriter, r *http.Request) {
		serve(w, r, r.PathValue("height"), certificate)
	})
	mux.HandleFunc("GET /light/transitions", func(w http.ResponseWriter, r *http.Request) {
		get := encoded(src.Transition)
		if r.URL.Query().Get("paged") == "true" {
			get = paged(src)
		}
		serve(w, r, cmp.Or(r.URL.Query().Get("after"), "0"), get)
	})
	return mux
}

// answer returns the body of the response for a height.
type answer func(context.Context, chain.BlockNo) ([]byte, error)

func encoded(get func(context.Context, chain.BlockNo) (light.Certificate, error)) answer {
	return func(ctx context.Context, height chain.BlockNo) ([]byte, error) {
		c, err := get(ctx, height)
		if err != nil {
			return nil, err
		}
		return c.Bytes(), nil
	}
}

// paged answers with a single transition if the page would be empty.
func paged(src light.Source) answer {
	return func(ctx context.Context, after chain.BlockNo) ([]byte, error) {
		page, err := light.EncodePage(ctx, src, after, pageBytesMax)
		if err != nil {
			return nil, err
		}
		if len(page) == 0 {
			return encoded(src.Transition)(ctx, after)
		}
		return chain.Marshal(page)
	}
}

func serve(w http.ResponseWriter, r *http.Request, number string, get answer) {
	height, err := strconv.ParseUint(number, 10, 63)
	if err != nil {
		http.Error(w, fmt.Sprintf("height is %.32q, want a decimal number below 2^63", number), http.StatusBadRequest)
		return
	}
	switch raw, err := get(r.Context(), chain.BlockNo(height)); {
	case errors.Is(err, light.ErrNotFound):
		http.Error(w, err.Error(), http.StatusNotFound)
	case err != nil:
		http.Error(w, err.Error(), http.StatusInternalServerError)
	default:
		w.Header().Set("Content-Type", "application/cbor")
		_, _ = w.Write(raw) // fails only if the client has left
	}
}

// Source is the light.Source behind a [Handler].
type Source struct {
	URL    string       // without "/light/"
	Client *http.Client // default http.DefaultClient
}

// Certificate implements light.Source.
func (s Source) Certificate(ctx context.Context, height chain.BlockNo) (light.Certificate, error) {
	return s.get(ctx, fmt.Sprintf("/light/certificate/%d", height))
}

// Transition implements light.Source.
func (s Source) Transition(ctx context.Context, after chain.BlockNo) (light.Certificate, error) {
	return s.get(ctx, fmt.Sprintf("/light/transitions?after=%d", after))
}

// PagesFor implements light.PagedSource. A type that embeds a Source gets pages only if it overrides this.
func (Source) PagesFor(outer light.Source) bool { return isUnwrapped(outer) }

// ConcurrentFor implements light.ConcurrentSource. A type that embeds a Source is called by one task at a
// time, unless it overrides this.
func (Source) ConcurrentFor(outer light.Source) bool { return isUnwrapped(outer) }

func isUnwrapped(outer light.Source) bool {
	switch outer.(type) {
	case Source, *Source:
		return true
	}
	return false
}

// Transitions implements light.PagedSource.
func (s Source) Transitions(ctx context.Context, after chain.BlockNo) ([]light.Certificate, error) {
	raw, err := s.read(ctx, fmt.Sprintf("/light/transitions?after=%d&paged=true", after))
	if err != nil {
		return nil, err
	}
	var page [][]byte
	if chain.Unmarshal(raw, &page) != nil { // a single certificate, which fits no page or has no proof yet
		page = [][]byte{raw}
	}
	return light.DecodePage(page)
}

func (s Source) get(ctx context.Context, path string) (light.Certificate, error) {
	raw, err := s.read(ctx, path)
	if err != nil {
		return light.Certificate{}, err
	}
	return light.DecodeCertificate(raw)
}

func (s Source) read(ctx context.Context, path string) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, strings.TrimSuffix(s.URL, "/")+path, nil)
	if shown := redact.URL(s.URL); err != nil && shown != s.URL { // the parser's error quotes the login
		return nil, fmt.Errorf("lighthttp: %.200q is not a URL: percent-encode the special characters of its login", shown)
	}
	if err != nil {
		return nil, err
	}
	resp, err := cmp.Or(s.Client, http.DefaultClient).Do(req)
	if failed, ok := errors.AsType[*url.Error](err); ok {
		failed.URL = redact.URL(failed.URL) // net/http hides neither a token nor a password that it has parsed as a path
	}
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	raw, err := io.ReadAll(io.LimitReader(resp.Body, light.CertificateBytesMax+1))
	switch {
	case err != nil:
		return nil, fmt.Errorf("lighthttp: GET %s: %w", path, err)
	case resp.StatusCode == http.StatusNotFound:
		return nil, fmt.Errorf("%w: GET %s: %.200q", light.ErrNotFound, path, bytes.TrimSpace(raw))
	case resp.StatusCode != http.StatusOK:
		return nil, fmt.Errorf("lighthttp: GET %s: status %d: %.200q", path, resp.StatusCode, bytes.TrimSpace(raw))
	}
	return raw, nil
}

// A client finds these by type assertions, so a changed signature would silently make it slow.
var (
	_ light.PagedSource      = Source{}
	_ light.ConcurrentSource = Source{}
)
