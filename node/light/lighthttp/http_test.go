package lighthttp_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/node/light"
	"github.com/synodkit/synod/node/light/lighthttp"
	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

// padded has a certificate for each height, whose proof has as many bytes.
type padded struct{}

func (padded) Certificate(_ context.Context, height chain.BlockNo) (light.Certificate, error) {
	h := chain.NewHeader(chain.Fields{BlockNo: height, BodyHash: chain.HashOf(nil)}, nil)
	return light.Certificate{Block: chain.Block{Header: h}, Proof: make([]byte, height)}, nil
}

func (padded) Transition(context.Context, chain.BlockNo) (light.Certificate, error) {
	return light.Certificate{}, light.ErrNotFound
}

func TestRoutes(t *testing.T) {
	server := httptest.NewServer(lighthttp.Handler(padded{}))
	defer server.Close()
	source := lighthttp.Source{URL: server.URL + "/", Client: server.Client()}
	c, err := source.Certificate(t.Context(), 7)
	require.NoError(t, err)
	require.EqualValues(t, 7, c.Height())
	_, err = source.Certificate(t.Context(), light.CertificateBytesMax)
	require.ErrorContains(t, err, "limit")
	_, err = source.Transition(t.Context(), 7)
	require.ErrorIs(t, err, light.ErrNotFound)
	for path, want := range map[string]int{"certificate/latest": 200, "certificate/-1": 400, "certificate/0x10": 400, "transitions?after=x": 400} {
		w := httptest.NewRecorder()
		server.Config.Handler.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/light/"+path, nil))
		require.Equal(t, want, w.Code, path)
	}
}

type broken struct{ padded }

func (broken) Certificate(context.Context, chain.BlockNo) (light.Certificate, error) {
	return light.Certificate{}, errors.New("the disk has failed")
}

func TestFailureOfAServerIsNoForgery(t *testing.T) {
	server := httptest.NewServer(lighthttp.Handler(broken{}))
	defer server.Close()
	_, err := lighthttp.Source{URL: server.URL, Client: server.Client()}.Certificate(t.Context(), 1)
	require.ErrorContains(t, err, `status 500: "the disk has failed"`)
	require.NotErrorIs(t, err, light.ErrForged)
}

func TestErrorsShowNoLogin(t *testing.T) {
	gone := httptest.NewServer(nil)
	gone.Close()
	for _, login := range []string{"sesame", "me:sesame/x", "me:sesame%"} {
		source := lighthttp.Source{URL: "http://" + login + "@" + gone.Listener.Addr().String()}
		_, err := source.Certificate(t.Context(), 1)
		require.ErrorContains(t, err, "http://***@127.0.0.1")
		require.NotContains(t, err.Error(), "sesame")
	}
}
