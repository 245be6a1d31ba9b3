package session

import (
	"math"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/cbor"
)

// Limits of a batch and of its results.
const (
	CommandsMax     = 256
	CommandBytesMax = 4 << 20
	BatchBytesMax   = CommandBytesMax + 4<<10 // encoded
	ResultBytesMax  = 8 << 20

	// ClientBatchBytesMax leaves room for what an admitted batch adds.
	ClientBatchBytesMax = BatchBytesMax - 32

	// enoughResultBytes ends a batch early. The client sends the other commands again.
	enoughResultBytes = 1 << 20
)

// One of these begins a batch, which is stored in the log.
const (
	batchVersion    = 1
	admittedVersion = 2
)

// Batch is commands of one session.
type Batch struct {
	Session  chain.Hash
	Sequence uint64 // rises with each batch; if Keyed, a digest of the command
	Keyed    bool   // Session stands for a caller's key, and has only this batch
	Since    uint64 // a clock value from before the batch was first sent
	Commands [][]byte

	// Admitted marks a batch that a member has prepared for ordering, from service format 3 on. Its commands
	// are sparse. Only such a batch has a Retention, and only if it is Keyed.
	Admitted  bool
	Retention Retention
}

// Encode returns the batch's bytes.
func (b Batch) Encode() []byte { return b.EncodeAfter(nil) }

// EncodeAfter returns a copy of head with the batch's bytes after it.
func (b Batch) EncodeAfter(head []byte) []byte {
	raw := append(make([]byte, 0, len(head)+80+listBytes(b.Commands)), head...)
	if b.Admitted {
		raw = cbor.AppendUint(raw, admittedVersion)
		raw = cbor.AppendUint(cbor.AppendUint(raw, uint64(b.Retention.For)), uint64(b.Retention.Keys))
	} else {
		raw = cbor.AppendUint(raw, batchVersion)
	}
	raw = cbor.AppendBytes(raw, b.Session[:])
	return appendList(cbor.AppendUint(cbor.AppendBool(cbor.AppendUint(raw, b.Sequence), b.Keyed), b.Since), b.Commands)
}

// DecodeBatch returns a batch whose commands are parts of raw.
func DecodeBatch(raw []byte) (b Batch, _ error) {
	r := cbor.NewReader("batch", raw)
	version := r.Uint(admittedVersion)
	if version == admittedVersion {
		b.Admitted = true
		b.Retention = Retention{time.Duration(r.Uint(uint64(RetentionMax))), int(r.Uint(KeysMax))}
	}
	r.Fixed(b.Session[:])
	b.Sequence, b.Keyed, b.Since = r.Uint(math.MaxUint64), r.Bool(), r.Uint(math.MaxUint64)
	if b.Commands = readList(&r, CommandBytesMax); version == 0 || len(b.Commands) == 0 || len(raw) > BatchBytesMax {
		r.Fail(cbor.ErrEncoding, "version %d with %d commands in %d bytes", version, len(b.Commands), len(raw))
	}
	if !b.Keyed && b.Retention != (Retention{}) {
		r.Fail(cbor.ErrEncoding, "a retention without a key")
	}
	return b, r.End()
}

// Verdict says what became of a batch. The values are stored.
type Verdict uint8

// The verdicts.
const (
	Applied    Verdict = iota // now or earlier
	Expired                   // not now, and the table cannot tell whether it was earlier
	Superseded                // its session has gone on to a later batch
	KeyReused                 // its key was used for another command
	KeysFull                  // not now, since its key is new and its Retention allows no more
)

// Outcome is the answer to a batch. Commands without a result have not been applied. The results
// of a repeated batch are empty if the table has dropped them.
type Outcome struct {
	Verdict Verdict
	Results [][]byte
}

// Encode returns the outcome's bytes.
func (o Outcome) Encode() []byte {
	return appendList(cbor.AppendUint(make([]byte, 0, 4+listBytes(o.Results)), uint64(o.Verdict)), o.Results)
}

// DecodeOutcome returns an outcome whose results are parts of raw.
func DecodeOutcome(raw []byte) (Outcome, error) {
	r := cbor.NewReader("outcome", raw)
	o := Outcome{Verdict(r.Uint(uint64(KeysFull))), readList(&r, len(raw))}
	return o, r.End()
}

func listBytes(parts [][]byte) (n int) {
	for _, part := range parts {
		n += 5 + len(part)
	}
	return n
}

func appendList(raw []byte, parts [][]byte) []byte {
	raw = cbor.AppendArray(raw, len(parts))
	for _, part := range parts {
		raw = cbor.AppendBytes(raw, part)
	}
	return raw
}

func readList(r *cbor.Reader, partBytes int) [][]byte {
	parts := make([][]byte, r.List(CommandsMax, 1))
	for i := range parts {
		parts[i] = r.Bytes(partBytes)
	}
	return parts
}
