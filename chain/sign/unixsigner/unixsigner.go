package unixsigner

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"

	"github.com/synodkit/synod/chain/sign"
)

const contentBytesMax = 32 << 20

// Socket is a sign.Signer: the path of a socket at which a [Handler] is served.
type Socket string

// Validate returns an error unless the path fits a socket address on all systems.
func (s Socket) Validate() error {
	const pathBytesMax = 103
	if len(s) == 0 || len(s) > pathBytesMax {
		return fmt.Errorf("the socket's path %q has %d bytes, want 1 to %d", string(s), len(s), pathBytesMax)
	}
	return nil
}

// Sign asks the signer. It dials anew, so the signer may restart at any time.
func (s Socket) Sign(ctx context.Context, d sign.Domain, content []byte) (sign.Signature, error) {
	_, signature, err := s.post(ctx, "/sign", d, "", content)
	return signature, err
}

// post returns an error for any status but 200. claim is the value of storeHeader, if it is not empty.
func (s Socket) post(ctx context.Context, path string, d sign.Domain, claim string, content []byte) (status int, answer []byte, _ error) {
	query := url.Values{"kind": {d.Kind}, "version": {fmt.Sprint(d.Version)}, "genesis": {fmt.Sprintf("%x", d.Genesis[:])}}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://signer"+path+"?"+query.Encode(), bytes.NewReader(content))
	if err != nil {
		return 0, nil, err
	}
	if claim != "" {
		request.Header.Set(storeHeader, claim)
	}
	transport := &http.Transport{DisableKeepAlives: true, DialContext: func(context.Context, string, string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", string(s))
	}}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return 0, nil, err
	}
	defer response.Body.Close()
	answer, err = io.ReadAll(io.LimitReader(response.Body, 512))
	if response.StatusCode != http.StatusOK {
		return response.StatusCode, nil, fmt.Errorf("%s answered %d: %q", s, response.StatusCode, bytes.TrimSpace(answer))
	}
	return response.StatusCode, answer, err
}

// Handler signs with key in the domains that allow accepts. If the key also owns funds, allow should
// refuse the domain of transactions.
func Handler(key sign.PrivateKey, allow func(sign.Domain) bool) http.Handler {
	return signingMux(key, allow, func(*http.Request, sign.Domain) (int, error) { return http.StatusOK, nil })
}

func signingMux(key sign.PrivateKey, allow func(sign.Domain) bool, admit func(*http.Request, sign.Domain) (status int, _ error)) *http.ServeMux {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /sign", func(w http.ResponseWriter, r *http.Request) {
		d, malformed := domainOf(r.URL.Query())
		content, err := io.ReadAll(http.MaxBytesReader(w, r.Body, contentBytesMax))
		if err = errors.Join(malformed, err); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
		} else if !allow(d) {
			http.Error(w, fmt.Sprintf("this signer does not sign the kind '%s' for genesis %v", d.Kind, d.Genesis), http.StatusForbidden)
		} else if status, err := admit(r, d); err != nil {
			http.Error(w, err.Error(), status)
		} else if signature, err := d.SignContext(r.Context(), key, content); err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
		} else {
			w.Header().Set("Content-Type", "application/octet-stream")
			_, _ = w.Write(signature) // the caller notices a loss
		}
	})
	return mux
}

func domainOf(query url.Values) (d sign.Domain, _ error) {
	if d.Kind = query.Get("kind"); d.Kind == "" || len(d.Kind) > sign.KindBytesMax {
		return d, fmt.Errorf("kind has %d bytes, want 1 to %d", len(d.Kind), sign.KindBytesMax)
	}
	version, err := strconv.ParseUint(query.Get("version"), 10, 16)
	d.Version = uint16(version)
	err = errors.Join(err, d.Genesis.UnmarshalText([]byte(query.Get("genesis"))))
	return d, err
}
