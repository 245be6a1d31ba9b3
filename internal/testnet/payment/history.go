package payment

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"time"

	"github.com/synodkit/synod/internal/testnet/api"
)

// HistoryPage returns a page of a node's history. retryFor is the limit of [Retry].
func HistoryPage(ctx context.Context, node *api.Client, f api.HistoryFilter, before string, retryFor time.Duration) (page api.HistoryPage, _ error) {
	err := Retry(ctx, retryFor, func() (err error) {
		page, err = node.History(ctx, f, before)
		return judgeHistoryError(err)
	})
	return page, err
}

// FollowHistory yields each event that moves a cursor, and so each item once, over as many connections as that
// takes. For "" it begins at the node's last final block. It ends with the loop or with one error.
func FollowHistory(ctx context.Context, node *api.Client, f api.HistoryFilter, after string, retryFor time.Duration) iter.Seq2[api.HistoryEvent, error] {
	return func(yield func(api.HistoryEvent, error) bool) {
		cursor := after
		err := Retry(ctx, retryFor, func() error {
			answered := false
			for event, err := range node.HistoryEvents(ctx, f, cursor) {
				if err != nil && !answered {
					return judgeHistoryError(err)
				}
				if err != nil || ctx.Err() != nil {
					break
				}
				answered = true
				moved := event.Cursor != cursor
				cursor = event.Cursor
				if moved && !yield(event, nil) {
					return nil
				}
			}
			return errWaiting // the time for retries begins with the next connection
		})
		if err != nil {
			yield(api.HistoryEvent{}, err)
		}
	}
}

// judgeHistoryError marks the answers that another attempt would get too.
func judgeHistoryError(err error) error {
	switch answer, ok := errors.AsType[*api.StatusError](err); {
	case !ok:
		return err
	case answer.Status == http.StatusConflict, answer.Status == http.StatusGone:
		return permanent{fmt.Errorf("%w: %w", ErrGap, err)}
	case answer.Status == http.StatusBadRequest, answer.Reason == api.HistoryOff:
		return permanent{err}
	}
	return err
}
