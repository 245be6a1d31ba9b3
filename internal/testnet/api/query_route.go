package api

import (
	"context"
	"encoding/json"
	"net/http"
	"reflect"
	"strings"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
)

// An answer with several pages of a listing stays within these limits.
const (
	listingPagesMax = 64
	listingBytesMax = 1 << 20                // which one page may exceed, so no answer is larger for having several
	listingTimeMax  = 250 * time.Millisecond // after which no page is begun, so that a slow disk causes no timeout
)

// QueryReader answers a query on the state at a height, or at the tip for 0.
type QueryReader func(ctx context.Context, key string, height chain.BlockNo) (Value, error)

// QueryRoute returns the route /query. With the parameter paged, it also answers the queries for a listing's
// next pages, which would otherwise cost a round trip each. It does so only while no request waits for a
// turn, so nobody waits behind more than one page.
func QueryRoute(read QueryReader) Route {
	return Route{
		Pattern: "GET /query/{key...}", Summary: "A value of the ledger, or the answer of a view",
		Query: []string{"height"}, Switches: []string{"paged"}, Body: reflect.TypeFor[Value](), Handler: read.serve,
	}
}

func (read QueryReader) serve(w http.ResponseWriter, r *http.Request) {
	height, err := Height(r)
	if err != nil {
		Fail(w, err)
		return
	}
	ctx := r.Context()
	began := env.Now(ctx)
	v, err := read(ctx, r.PathValue("key"), height)
	// No height names the state of the genesis, so its next page might be of another state.
	if err == nil && v.Height > 0 && r.URL.Query().Get("paged") == "true" {
		v.Following = read.following(ctx, v, func() bool { return env.Since(ctx, began) < listingTimeMax && mayExtendTurn(ctx, w) })
	}
	reply(w, http.StatusOK, v, err)
}

// following returns the pages after the first, for as long as mayGoOn allows. A page that fails ends them.
// The client asks for that page next, and then gets its error.
func (read QueryReader) following(ctx context.Context, first Value, mayGoOn func() bool) (pages []string) {
	page, size := first, len(first.Value)
	// Beyond half of the limit, a page as large as the earlier ones might be read in vain.
	for 1+len(pages) < listingPagesMax && size <= listingBytesMax/2 && mayGoOn() {
		next := nextQuery(page.Value)
		if next == "" {
			break
		}
		var err error
		page, err = read(ctx, next, chain.BlockNo(first.Height))
		size += len(page.Value)
		if err != nil || size > listingBytesMax {
			break
		}
		pages = append(pages, page.Value)
	}
	return pages
}

// nextQuery returns the query for the page after one, or "". Anybody can store a value that looks like a
// page, so it returns no call of a view, which would run outside the limits of [Views].
func nextQuery(value string) string {
	var page struct{ Next string }
	if json.Unmarshal([]byte(value), &page) != nil || strings.HasPrefix(page.Next, "@") {
		return ""
	}
	return page.Next
}
