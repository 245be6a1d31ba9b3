package transport

import (
	"bytes"
	"encoding/binary"
	"iter"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/cbor"
)

const (
	shortIDBytes = 6
	// A shorter transaction is cheaper to spell out than to name.
	namedBytesMin = 16
	// A search that fails reads the rest of the payload, so only a few may fail.
	failedSearchesMax = 8
	// recipeSizeMax is the largest payload that a recipe can describe, as for a manifest.
	recipeSizeMax = 1 << 30
)

// shortID abbreviates a transaction's ID within one payload.
type shortID [shortIDBytes]byte

// abbreviate is a multiply-shift hash whose key is the payload's hash. That depends on every
// transaction in the payload, so nobody can prepare two that collide.
func abbreviate(payload, id *chain.Hash) shortID {
	var sum uint64
	for i := 0; i < len(id); i += 8 {
		sum += binary.BigEndian.Uint64(id[i:]) * (binary.BigEndian.Uint64(payload[i:]) | 1)
	}
	var b [8]byte
	binary.BigEndian.PutUint64(b[:], sum)
	return shortID(b[:])
}

// recipe is a compact block: it describes a payload as literal bytes and short IDs of transactions.
// It is not signed, since whatever is built from it is checked against the manifest. It is immutable.
type recipe struct {
	payload chain.Hash
	size    int    // of the payload
	record  []byte // the whole encoding
	runs    []byte // the part of record that holds the runs
	tail    []byte // the literal bytes after the last transaction
}

// run is a series of transactions of one length, each of which follows the same literal bytes.
type run struct {
	prefix []byte
	length int
	ids    []byte // shortIDBytes for each
}

func (r run) appendTo(b []byte) []byte {
	if len(r.ids) == 0 {
		return b
	}
	return cbor.AppendBytes(cbor.AppendUint(cbor.AppendBytes(b, r.prefix), uint64(r.length)), r.ids)
}

func readRun(r *cbor.Reader) run {
	x := run{r.Bytes(recipeSizeMax), int(r.Uint(recipeSizeMax)), r.Bytes(recipeSizeMax)}
	if x.length < namedBytesMin || len(x.ids) == 0 || len(x.ids)%shortIDBytes != 0 {
		r.Fail(cbor.ErrEncoding, "a run with %d bytes of IDs for transactions of %d bytes", len(x.ids), x.length)
	}
	return x
}

// newRecipe names those of the transactions that occur in the payload, in this order.
func newRecipe(hash chain.Hash, payload []byte, txs [][]byte) *recipe {
	var runs []byte
	var current run
	rest, failed := payload, 0
	for _, tx := range txs {
		if len(tx) < namedBytesMin || failed == failedSearchesMax {
			continue
		}
		prefix, after, found := bytes.Cut(rest, tx)
		if !found {
			failed++
			continue
		}
		if len(tx) != current.length || !bytes.Equal(prefix, current.prefix) {
			runs = current.appendTo(runs)
			current = run{prefix, len(tx), current.ids[:0]}
		}
		id := chain.HashOf(tx)
		short := abbreviate(&hash, &id)
		current.ids, rest = append(current.ids, short[:]...), after
	}
	head := cbor.AppendBytes(appendHash([]byte{tagRecipe}, hash), rest)
	record := slices.Concat(head, current.appendTo(runs))
	return &recipe{hash, len(payload), record, record[len(head):], rest}
}

func (c *recipe) encode() []byte { return c.record }

// decodeRecipe keeps the record, and allocates nothing that grows with it.
func decodeRecipe(record []byte) (*recipe, error) {
	r := cbor.NewReader("recipe", record)
	if tag := readUint(&r); tag != uint64(tagRecipe) {
		r.Fail(cbor.ErrEncoding, "unknown tag %d", tag)
	}
	c := &recipe{record: record, payload: readHash(&r), tail: r.Bytes(recipeSizeMax), runs: r.Rest()}
	size := uint64(len(c.tail))
	for r.Err() == nil && len(r.Rest()) > 0 {
		x := readRun(&r)
		size += (uint64(len(x.prefix)) + uint64(x.length)) * uint64(len(x.ids)/shortIDBytes)
		if size > recipeSizeMax {
			r.Fail(cbor.ErrEncoding, "a recipe for at least %d bytes, limit is %d", size, recipeSizeMax)
		}
	}
	c.size = int(min(size, recipeSizeMax))
	return c, r.End()
}

// transactions yields the short ID of each transaction with its run.
func (c *recipe) transactions(yield func(shortID, run) bool) {
	for r := cbor.NewReader("recipe", c.runs); len(r.Rest()) > 0; {
		x := readRun(&r)
		for id := range slices.Chunk(x.ids, shortIDBytes) {
			if !yield(shortID(id), x) {
				return
			}
		}
	}
}

// expand returns the payload as far as the pending transactions fill it, and reports each gap.
func (c *recipe) expand(pending iter.Seq2[chain.Hash, []byte], gap func(from, to int)) []byte {
	found := make(map[shortID][]byte, min(len(c.runs)/shortIDBytes, c.size/namedBytesMin))
	for short := range c.transactions {
		found[short] = nil
	}
	missing := len(found)
	for id, tx := range pending {
		short := abbreviate(&c.payload, &id)
		if earlier, named := found[short]; named && earlier == nil {
			found[short] = tx
			missing--
		}
		if missing == 0 {
			break
		}
	}
	data, at := make([]byte, c.size), 0
	for short, x := range c.transactions {
		at += copy(data[at:], x.prefix)
		if tx := found[short]; len(tx) == x.length {
			copy(data[at:], tx)
		} else {
			gap(at, at+x.length)
		}
		at += x.length
	}
	copy(data[at:], c.tail)
	return data
}
