package abci

import (
	"cmp"
	"fmt"
	"time"

	"github.com/synodkit/synod/interop/abci/internal/blocks"
)

// The defaults of MempoolConfig and RPCConfig.
const (
	poolTxsMax       = 5000
	poolBytesMax     = 64 << 20
	requestBytesMax  = 2 * blocks.TxBytesMax // in base64
	websocketsMax    = 100
	subscriptionsMax = 5
	broadcastWait    = 10 * time.Second
)

// MempoolConfig describes a node's pool of transactions. The zero value has the defaults.
type MempoolConfig struct {
	TxsMax      int  // default 5,000
	BytesMax    int  // of all transactions; default 64 MiB
	TxBytesMax  int  // of one; default 1 MiB, which is also the limit
	NoRecheck   bool // keep transactions after a block without another CheckTx
	NoBroadcast bool // send no transactions to peers
}

func (c *MempoolConfig) complete() error {
	if min(c.TxsMax, c.BytesMax, c.TxBytesMax) < 0 || c.TxBytesMax > blocks.TxBytesMax {
		return fmt.Errorf("%w: Mempool is %+v, want 0 or more, and a TxBytesMax of at most %d", ErrConfig, *c, blocks.TxBytesMax)
	}
	c.TxsMax = cmp.Or(c.TxsMax, poolTxsMax)
	c.BytesMax = cmp.Or(c.BytesMax, poolBytesMax)
	c.TxBytesMax = cmp.Or(c.TxBytesMax, blocks.TxBytesMax)
	return nil
}

// RPCConfig bounds what clients get from [Node.Handler]. The zero value has the defaults.
type RPCConfig struct {
	RequestBytesMax  int           // default 2 MiB
	BatchMax         int           // calls in one request; default 10
	WebsocketsMax    int           // default 100
	SubscriptionsMax int           // of one websocket; default 5
	BroadcastWait    time.Duration // of broadcast_tx_commit; default 10s
}

func (c *RPCConfig) complete() error {
	if min(c.RequestBytesMax, c.BatchMax, c.WebsocketsMax, c.SubscriptionsMax) < 0 || c.BroadcastWait < 0 {
		return fmt.Errorf("%w: RPC is %+v, want 0 or more", ErrConfig, *c)
	}
	c.RequestBytesMax = cmp.Or(c.RequestBytesMax, requestBytesMax)
	c.BatchMax = cmp.Or(c.BatchMax, 10)
	c.WebsocketsMax = cmp.Or(c.WebsocketsMax, websocketsMax)
	c.SubscriptionsMax = cmp.Or(c.SubscriptionsMax, subscriptionsMax)
	c.BroadcastWait = cmp.Or(c.BroadcastWait, broadcastWait)
	return nil
}
