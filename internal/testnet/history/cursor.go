package history

import (
	"encoding/binary"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/testnet/api"
)

// blockEnd is the number of the place after all items of a block.
const blockEnd = math.MaxUint32

// place is an item of a block, or the block's end.
type place struct {
	height chain.BlockNo
	number uint32
}

// cursor is a place on one chain. All of it derives from the block, so each node makes the same.
type cursor struct {
	place
	seconds int64  // the block's Unix time, by which a node that lacks the block can tell another chain
	block   uint64 // the beginning of the block's hash
}

func shortHash(h chain.Hash) uint64 { return binary.BigEndian.Uint64(h[:]) }

// endOf returns the cursor after all items of a block.
func (x *Index) endOf(t chain.Tip) cursor {
	return cursor{place{t.BlockNo, blockEnd}, x.cfg.Genesis.SlotStart(t.Point.Slot).Unix(), shortHash(t.Point.Hash)}
}

// String returns the form that clients see.
func (c cursor) String() string {
	number := "end"
	if c.number != blockEnd {
		number = strconv.FormatUint(uint64(c.number), 10)
	}
	return fmt.Sprintf("%d.%s.%d.%016x", c.height, number, c.seconds, c.block)
}

// parseCursor is the inverse of String. It also takes api.HistoryStart.
func (x *Index) parseCursor(text string) (c cursor, _ error) {
	if text == api.HistoryStart {
		return x.genesis, nil
	}
	numeric := strings.Replace(text, ".end.", fmt.Sprintf(".%d.", uint32(blockEnd)), 1)
	_, err := fmt.Sscanf(numeric, "%d.%d.%d.%x", &c.height, &c.number, &c.seconds, &c.block)
	if err != nil || c.String() != text {
		return c, invalid("the cursor is %.80q: want one that a node has given, or %s for the beginning of the chain", text, api.HistoryStart)
	}
	return c, nil
}

func invalid(format string, args ...any) error {
	return &api.InvalidError{Reason: fmt.Errorf(format, args...)}
}
