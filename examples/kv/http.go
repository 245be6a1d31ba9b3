package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/synodkit/synod/service"
)

const (
	keyBytesMax     = 4 << 10
	valueBytesMax   = 1 << 20
	commandBytesMax = 2*valueBytesMax + 2*keyBytesMax

	requestLimit = 10 * time.Second
	healthLimit  = 3 * time.Second
	removalLimit = 30 * time.Second
	adminLimit   = time.Hour // a new member may have much to catch up on
)

// api is a member's HTTP interface.
type api struct{ member }

type handlerFunc func(ctx context.Context, w http.ResponseWriter, r *http.Request) error

func (a api) handler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /kv", route(a.list, requestLimit, "prefix", "after", "limit", "stale"))
	mux.Handle("GET /kv/{$}", route(a.list, requestLimit, "prefix", "after", "limit", "stale"))
	mux.Handle("GET /health", route(a.health, healthLimit))
	mux.Handle("GET /metrics", promhttp.HandlerFor(a.metrics, promhttp.HandlerOpts{}))
	mux.Handle("GET /kv/{key...}", route(a.read, requestLimit, "stale"))
	mux.Handle("PUT /kv/{key...}", route(a.write, requestLimit, "if", "if-revision"))
	mux.Handle("DELETE /kv/{key...}", route(a.write, requestLimit, "if", "if-revision"))
	mux.Handle("GET /watch/{key...}", route(a.watch, math.MaxInt64))
	mux.Handle("GET /status", route(a.status, requestLimit))
	mux.Handle("GET /members", route(a.members, requestLimit))
	mux.Handle("POST /members", route(a.changeMembers, adminLimit))
	mux.Handle("DELETE /members/{id}", route(a.changeMembers, adminLimit))
	mux.Handle("POST /leader/{id}", route(a.transfer, requestLimit))
	mux.Handle("GET /backup", route(a.backup, adminLimit))
	mux.Handle("POST /fence", route(a.fence, requestLimit, "cluster"))
	return http.NewCrossOriginProtection().Handler(keepKeys(mux))
}

// route checks a request, bounds its time and reports its error.
func route(handle handlerFunc, limit time.Duration, parameters ...string) http.HandlerFunc {
	parameters = append(parameters, "timeout")
	return func(w http.ResponseWriter, r *http.Request) {
		limit, err := limit, checkRequest(r, parameters)
		if text := r.Form.Get("timeout"); text != "" && err == nil {
			if limit, err = time.ParseDuration(text); err != nil || limit <= 0 {
				err = invalid("timeout is %q, it must be a positive duration such as 30s", text)
			}
		}
		if err == nil {
			ctx, cancel := context.WithTimeout(r.Context(), limit)
			defer cancel()
			err = handle(ctx, w, r)
		}
		if errors.Is(err, service.ErrOverloaded) {
			w.Header().Set("Retry-After", "1")
		}
		if err != nil {
			reply(w, statusOf(err), failure{err.Error(), errors.Is(err, service.ErrUncertain) || errors.Is(err, service.ErrResult)})
		}
	}
}

// checkRequest sets r.Form. It refuses unknown parameters, since a mistyped condition would overwrite a value.
func checkRequest(r *http.Request, parameters []string) (err error) {
	if r.Form, err = url.ParseQuery(r.URL.RawQuery); err != nil {
		return invalid("%v", err)
	}
	for name, given := range r.Form {
		if !slices.Contains(parameters, name) || len(given) > 1 {
			return invalid("parameter %q is unknown or repeated; there are %s", name, strings.Join(parameters, ", "))
		}
	}
	if key := r.PathValue("key"); strings.Contains(r.Pattern, "{key") && (key == "" || len(key) > keyBytesMax) {
		return invalid("the key has %d bytes, it must have 1 to %d", len(key), keyBytesMax)
	}
	return nil
}

func readBody(r *http.Request) ([]byte, error) {
	switch body, err := io.ReadAll(io.LimitReader(r.Body, valueBytesMax+1)); {
	case err != nil:
		return nil, invalid("reading the body: %v", err)
	case len(body) > valueBytesMax:
		return nil, fmt.Errorf("%w: the body has at least %d bytes, limit is %d", service.ErrTooLarge, max(r.ContentLength, int64(len(body))), valueBytesMax)
	case !utf8.Valid(body):
		return nil, invalid("the body is not UTF-8 text")
	default:
		return body, nil
	}
}

type failure struct {
	Error     string `json:"error"`
	Uncertain bool   `json:"uncertain"` // the request may have taken effect
}

func invalid(format string, args ...any) error {
	return fmt.Errorf("%w: %s", service.ErrInvalid, fmt.Sprintf(format, args...))
}

func statusOf(err error) int {
	switch {
	case errors.Is(err, service.ErrUnavailable):
	case errors.Is(err, service.ErrNoSpace):
		return http.StatusInsufficientStorage
	case errors.Is(err, service.ErrInvalid):
		return http.StatusBadRequest
	case errors.Is(err, service.ErrTooLarge):
		return http.StatusRequestEntityTooLarge
	case errors.Is(err, service.ErrKeyReused), errors.Is(err, service.ErrResult),
		errors.Is(err, service.ErrNeedsApproval), errors.Is(err, service.ErrUnreachable):
		return http.StatusConflict
	case errors.Is(err, service.ErrFenced), errors.Is(err, service.ErrNotMember):
		return http.StatusGone
	}
	return http.StatusServiceUnavailable
}

func reply(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	writeLine(w, body)
}

func writeLine(w io.Writer, body any) {
	encoder := json.NewEncoder(w)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(body) // it fails only if the client has left
}
