package api

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"reflect"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/textfile"
)

// BatchMax bounds the transactions in a POST /txs. [SignedBytesMax] bounds its body.
const BatchMax = 512

// Batch is the body of POST /txs.
type Batch struct {
	Txs []string `json:"txs"` // encoded transactions in hexadecimal
}

// BatchResults is the answer to POST /txs, in the order of the request.
type BatchResults struct {
	Results []BatchResult `json:"results"`
}

// BatchResult is what POST /tx would have answered for one transaction.
type BatchResult struct {
	Hash   chain.Hash `json:"hash"` // zero if the transaction is not hexadecimal
	Status int        `json:"status"`
	Error  string     `json:"error,omitempty"`

	// These are as in [Tx]. They are set for an invalid transaction that is, or may be, in a block.
	Stage        Stage  `json:"stage,omitempty"`
	Block        *Place `json:"block,omitempty"`
	Final        bool   `json:"final,omitempty"`
	Retrying     bool   `json:"retrying,omitempty"`
	SearchedFrom uint64 `json:"searched_from,omitempty"`

	Receipt        *Result `json:"receipt,omitempty"`
	ReceiptMissing bool    `json:"receipt_missing,omitempty"`
}

// BatchSubmitter takes transactions in order, and returns for each what Submit would.
type BatchSubmitter interface {
	SubmitBatch(ctx context.Context, raws [][]byte) []error
}

func (h *handler) batchRoute() Route {
	route := JSON("POST /txs", "Submit signed transactions in order", func(r *http.Request) (out BatchResults, _ error) {
		txs, err := readBatch(r)
		if err != nil {
			return out, err
		}
		leave, err := h.requests.enter(r)
		if err != nil {
			return out, err
		}
		defer leave()
		out.Results = make([]BatchResult, len(txs))
		raws, results := make([][]byte, 0, len(txs)), make([]*BatchResult, 0, len(txs))
		for i, tx := range txs {
			result := &out.Results[i]
			raw, err := (Signed{Tx: tx}).Bytes()
			if err != nil {
				result.Status, result.Error = statusOf(&InvalidError{err})
				continue
			}
			result.Hash, result.Status = chain.HashOf(raw), http.StatusAccepted
			if len(raw) > TxBytesMax {
				result.Status, result.Error = http.StatusRequestEntityTooLarge, fmt.Sprintf("tx has %d bytes, limit is %d", len(raw), TxBytesMax)
				continue
			}
			raws, results = append(raws, raw), append(results, result)
		}
		for i, err := range h.node.SubmitBatch(r.Context(), raws) {
			result := results[i]
			if err != nil {
				result.Status, result.Error = statusOf(err)
			}
			if t, ok := h.history(r.Context(), result.Hash, err); ok {
				result.Stage, result.Block, result.Final, result.Retrying, result.SearchedFrom = t.Stage, t.Block, t.Final, t.Retrying, t.SearchedFrom
			}
		}
		h.addReceipts(r.Context(), results)
		return out, nil
	})
	route.Request = reflect.TypeFor[Batch]()
	return route
}

// batchReceiptsMax bounds the blocks that the replays in one batch make the node read.
const batchReceiptsMax = 8

func (h *handler) addReceipts(ctx context.Context, results []*BatchResult) {
	read := 0
	for _, result := range results {
		if read == batchReceiptsMax {
			result.ReceiptMissing = result.Block != nil
			continue
		}
		t := Tx{Hash: result.Hash, Block: result.Block}
		_ = h.addReceipt(ctx, &t) // the refusal stands even if this fails
		result.Receipt, result.ReceiptMissing = t.Receipt, t.ReceiptMissing
		if t.Receipt != nil || t.ReceiptMissing {
			read++
		}
	}
}

func readBatch(r *http.Request) ([]string, error) {
	text, err := io.ReadAll(r.Body)
	if tooLarge, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return nil, &StatusError{http.StatusRequestEntityTooLarge, fmt.Sprintf("more than %d bytes: send smaller batches", tooLarge.Limit)}
	} else if err != nil {
		return nil, &StatusError{http.StatusRequestTimeout, "the batch did not come to its end"}
	}
	var batch Batch
	if text, err = textfile.Decode(text); err == nil {
		err = json.Unmarshal(text, &batch)
	}
	if err != nil {
		return nil, &InvalidError{fmt.Errorf(`want {"txs": ["<hexadecimal>", ...]}: %w`, textfile.Explain(err))}
	}
	if n := len(batch.Txs); n == 0 || n > BatchMax {
		return nil, &InvalidError{fmt.Errorf("txs has %d transactions, want 1 to %d", n, BatchMax)}
	}
	return batch.Txs, nil
}

// SubmitBatch implements [BatchSubmitter]. If the request fails, each transaction has that error.
func (c *Client) SubmitBatch(ctx context.Context, raws [][]byte) []error {
	batch := Batch{make([]string, len(raws))}
	for i, raw := range raws {
		batch.Txs[i] = hex.EncodeToString(raw)
	}
	body, _ := json.Marshal(batch) // strings always encode
	var answer BatchResults
	err := c.do(ctx, http.MethodPost, "/txs", body, &answer)
	if err == nil && len(answer.Results) != len(raws) {
		err = fmt.Errorf("%s: %d results for %d transactions", c, len(answer.Results), len(raws))
	}
	errs := make([]error, len(raws))
	for i := range errs {
		errs[i] = err
		if err == nil && answer.Results[i].Status != http.StatusAccepted {
			errs[i] = &StatusError{answer.Results[i].Status, Printable(answer.Results[i].Error)}
		}
	}
	return errs
}
