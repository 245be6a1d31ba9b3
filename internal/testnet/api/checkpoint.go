package api

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"
)

const (
	checkpointsMax = 2
	errorTrailer   = "Synod-Error" // says why a response that had begun is incomplete
)

// serveCheckpoint streams a checkpoint for as long as the client keeps reading.
func serveCheckpoint(write func(context.Context, io.Writer) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/octet-stream")
		w.Header().Set("Trailer", errorTrailer)
		_ = http.NewResponseController(w).SetReadDeadline(time.Time{}) // a writer without deadlines needs none
		if err := write(r.Context(), streamWriter{w, r}); err != nil {
			w.Header().Set(errorTrailer, Printable(err.Error()))
		}
	}
}

// Checkpoint opens a checkpoint of the node's store, for store.VerifyCheckpoint or store.Restore.
// The caller closes it.
func (c *Client) Checkpoint(ctx context.Context) (io.ReadCloser, error) {
	res, err := c.send(ctx, http.MethodGet, "/checkpoint", nil)
	if err != nil {
		return nil, err
	}
	if res.StatusCode != http.StatusOK {
		defer res.Body.Close()
		raw, _ := io.ReadAll(io.LimitReader(res.Body, headerBytesMax)) // the status is reason enough
		return nil, fmt.Errorf("%s/checkpoint: %w", c, reason(res.StatusCode, raw))
	}
	return download{res.Body, res, c.shown + "/checkpoint"}, nil
}

// download reports a failure of the node or the connection as such, not as a short checkpoint.
type download struct {
	io.ReadCloser
	response *http.Response
	source   string // for messages
}

func (d download) Read(p []byte) (int, error) {
	n, err := d.ReadCloser.Read(p)
	if failure := d.response.Trailer.Get(errorTrailer); err == io.EOF && failure != "" {
		err = errors.New(Printable(failure))
	}
	if err != nil && err != io.EOF {
		err = fmt.Errorf("%s: %w", d.source, err)
	}
	return n, err
}
