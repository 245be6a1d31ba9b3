package blob

import (
	"context"
	"errors"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/p2p"
)

// Fetch calls take with each blob that the peer has, in the order of keys. take may keep the data.
func Fetch(ctx context.Context, c p2p.Conn, keys []chain.Hash, take func(data []byte)) error {
	idle, s := NewInitiator(ctx, c)
	defer func() { _ = s.Close(closeLimit) }() // its error has been returned
	pipe := idle.Pipeline()
	batches := slices.Collect(slices.Chunk(keys, keysMax)) // the first is the one being answered
	for len(batches) > 0 {
		for pipe.Room() && s.Outstanding() < len(batches) {
			var err error
			if pipe, err = pipe.Want(&MsgWant{Keys: batches[s.Outstanding()]}); err != nil {
				return err
			}
		}
		m, err := pipe.Recv()
		if err != nil {
			return err
		}
		switch m := m.(type) {
		case *InitiatorIdlePipelineBlob:
			i := slices.Index(batches[0], chain.HashOf(m.Data))
			if i < 0 {
				return s.Invalid(errors.New("blob: not asked for, or out of order"))
			}
			batches[0] = batches[0][i+1:] // or the peer could repeat one blob for ever
			take(m.Data)
			pipe = m.Next
		case *InitiatorIdlePipelineEnd:
			batches = batches[1:]
			pipe = m.Next
		}
	}
	idle, err := pipe.Idle()
	if err != nil {
		return err
	}
	if err := idle.Bye(); err != nil {
		return err
	}
	return s.Close(closeLimit)
}
