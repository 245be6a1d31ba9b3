package blob

import (
	"context"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/p2p"
)

const closeLimit = 5 * time.Second

// Serve answers one request at a time, and returns nil once the peer has sent Bye. get returns nil
// for a blob that is missing. It must be quick, since the blobs of one answer are written together.
func Serve(ctx context.Context, c p2p.Conn, get func(chain.Hash) []byte) error {
	idle, s := NewResponder(ctx, c)
	defer func() { _ = s.Close(closeLimit) }() // its error has been returned
	for {
		m, err := idle.Recv()
		if err != nil {
			return err
		}
		switch m := m.(type) {
		case *ResponderIdleWant:
			idle, err = answer(m.Next, m.Keys, get)
		case *ResponderIdleBye:
			return s.Close(closeLimit)
		}
		if err != nil {
			return err
		}
	}
}

func answer(busy ResponderBusy, keys []chain.Hash, get func(chain.Hash) []byte) (ResponderIdle, error) {
	for _, key := range keys {
		data := get(key)
		if data == nil {
			continue
		}
		var err error
		if busy, err = busy.Blob(&MsgBlob{Data: data}); err != nil {
			return ResponderIdle{}, err
		}
	}
	return busy.End()
}
