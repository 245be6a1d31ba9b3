package api

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
)

// numberedPages is an endless listing whose queries are the numbers of its pages. Each read finds a newer tip.
type numberedPages struct {
	tip   uint64
	alter func(n int, page *Value) error // may be nil
}

func pageBefore(next string, padding int) string {
	return fmt.Sprintf(`{"entries":[%q],"next":%q}`, strings.Repeat("x", padding), next)
}

func (l *numberedPages) read(_ context.Context, key string, height chain.BlockNo) (Value, error) {
	if height == 0 {
		height = chain.BlockNo(l.tip)
		l.tip++
	}
	n, _ := strconv.Atoi(key)
	page := Value{Key: key, Value: pageBefore(strconv.Itoa(n+1), int(height)), Height: uint64(height)}
	if l.alter == nil {
		return page, nil
	}
	err := l.alter(n, &page)
	return page, err
}

func (l *numberedPages) handler() http.Handler {
	return NewHandler(newFake(), Extra{Metrics: http.NotFoundHandler(), Routes: []Route{QueryRoute(l.read)}})
}

func askForPages(t *testing.T, h http.Handler, path string) (v Value) {
	w := httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
	require.Equal(t, http.StatusOK, w.Code, w.Body)
	require.NoError(t, json.Unmarshal(w.Body.Bytes(), &v))
	return v
}

func TestFollowingPagesAreOfTheFirstPagesState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := (&numberedPages{tip: 7}).handler()
		v := askForPages(t, h, "/query/0?paged=true")
		require.Len(t, v.Following, listingPagesMax-1)
		for i, page := range v.Following {
			require.Equal(t, pageBefore(strconv.Itoa(i+2), 7), page)
		}
		require.Empty(t, askForPages(t, h, "/query/0").Following, "the client has not asked for them")
		require.Empty(t, askForPages(t, new(numberedPages).handler(), "/query/0?paged=true").Following, "the genesis has no height")
	})
}

func TestWhatEndsTheFollowingPages(t *testing.T) {
	third := func(value string, err error) func(int, *Value) error {
		return func(n int, page *Value) error {
			if n != 3 {
				return nil
			}
			page.Value = value
			return err
		}
	}
	for name, c := range map[string]struct {
		alter     func(int, *Value) error
		following int
	}{
		"the last page":      {third(pageBefore("", 0), nil), 3},
		"no listing":         {third(`"00"`, nil), 3},
		"the name of a view": {third(pageBefore("@view/1", 0), nil), 3},
		"half of the bytes":  {third(pageBefore("4", listingBytesMax/2), nil), 3},
		"too many bytes":     {third(pageBefore("4", listingBytesMax), nil), 2},
		"a failure":          {third("", errors.New("the state is pruned")), 2},
		"a slow disk": {func(int, *Value) error {
			return env.Sleep(context.Background(), listingTimeMax/2)
		}, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			h := (&numberedPages{tip: 1, alter: c.alter}).handler()
			require.Equal(t, c.following, len(askForPages(t, h, "/query/0?paged=true").Following), name)
		})
	}
}

func TestListingTakesNoTurnThatOthersNeed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const blocking = -1
		done := make(chan struct{})
		defer close(done)
		h := (&numberedPages{alter: func(n int, _ *Value) error {
			if n == blocking {
				<-done
			}
			return nil
		}}).handler()
		for range turnsMax - 1 {
			require.NotEmpty(t, askForPages(t, h, "/query/0?height=1&paged=true").Following)
			go h.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, fmt.Sprintf("/query/%d?height=1", blocking), nil))
			synctest.Wait()
		}
		require.Empty(t, askForPages(t, h, "/query/0?height=1&paged=true").Following)
	})
}
