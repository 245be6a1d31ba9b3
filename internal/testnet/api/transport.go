package api

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"time"

	"github.com/synodkit/synod/env"
)

// silenceMax bounds the wait for a TLS handshake, for the beginning of an answer, and for each further
// part of it. A context may be shorter.
const silenceMax = 15 * time.Second

// transport adds a login to each request. No URL holds it, so no message can show it.
type transport struct {
	*http.Transport
	login *url.Userinfo // may be nil
}

func newTransport(login *url.Userinfo) transport {
	return transport{login: login, Transport: &http.Transport{
		TLSHandshakeTimeout:    silenceMax,
		ResponseHeaderTimeout:  silenceMax,
		MaxIdleConnsPerHost:    idleConnsMax,
		IdleConnTimeout:        idleMax / 2,
		MaxResponseHeaderBytes: headerBytesMax,
	}}
}

// RoundTrip implements http.RoundTripper.
func (t transport) RoundTrip(req *http.Request) (*http.Response, error) {
	if t.login != nil {
		password, _ := t.login.Password()
		req = req.Clone(req.Context())
		req.SetBasicAuth(t.login.Username(), password)
	}
	return t.Transport.RoundTrip(req)
}

func (c *Client) send(ctx context.Context, method, path string, body []byte) (*http.Response, error) {
	return c.sendWithHeader(ctx, method, path, body, http.Header{})
}

// sendWithHeader returns an answer, whose body the caller must close.
func (c *Client) sendWithHeader(ctx context.Context, method, path string, body []byte, header http.Header) (*http.Response, error) {
	ctx, cancel := env.WithCancelCause(ctx)
	req, err := http.NewRequestWithContext(ctx, method, c.base+path, bytes.NewReader(body))
	var res *http.Response
	if err == nil {
		req.Header = header
		res, err = c.http.Do(req)
	}
	if err != nil {
		cancel(nil)
		if failed, ok := errors.AsType[*url.Error](err); ok {
			failed.URL = c.shown + path // a password with a slash may have been parsed as a port and a path
		}
		return nil, err
	}
	mayPause := isStream(path) && res.StatusCode == http.StatusOK
	res.Body = answerBody{ReadCloser: res.Body, request: req, cancel: cancel, mayPause: mayPause}
	return res, nil
}

var errUnfinished = fmt.Errorf("the answer is unfinished, and nothing has come for %v", silenceMax)

// answerBody fails once an answer stops arriving. It does not limit the total time, which a large
// answer on a slow link would exceed.
type answerBody struct {
	io.ReadCloser
	request  *http.Request
	cancel   context.CancelCauseFunc // ends the request
	mayPause bool
}

func (b answerBody) Read(p []byte) (int, error) {
	if b.mayPause {
		return b.ReadCloser.Read(p)
	}
	ctx := b.request.Context()
	stop := after(ctx, silenceMax, func() { b.cancel(errUnfinished) })
	defer stop()
	n, err := b.ReadCloser.Read(p)
	if errors.Is(err, context.Canceled) { // HTTP/2 does not report the cause
		err = context.Cause(ctx)
	}
	return n, err
}

func (b answerBody) Close() error {
	defer b.cancel(nil)
	return b.ReadCloser.Close()
}

// after calls f once d has passed, unless stop is called first.
func after(ctx context.Context, d time.Duration, f func()) (stop func()) {
	timer, release := env.WithTimeout(env.WithoutCancel(ctx), d)
	prevent := env.AfterFunc(timer, f)
	return func() {
		prevent()
		release()
	}
}

// MayHaveArrived reports whether the node may have acted on a request that has failed with err.
func MayHaveArrived(err error) bool {
	if answer, ok := errors.AsType[*StatusError](err); ok {
		declined := answer.Status >= http.StatusMultipleChoices && answer.Status < http.StatusInternalServerError
		return !declined || answer.Status == http.StatusRequestTimeout // which some gateways send for 504
	}
	if failed, ok := errors.AsType[*net.OpError](err); ok && failed.Op == "dial" {
		return false
	}
	return err != nil
}
