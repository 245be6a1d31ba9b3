package folder

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/mempool"
)

// Equal payments that draw the same nonce are one transfer and pay once. A node tells its own
// clients so. Two nodes cannot, so commands that share a directory also take turns and keep a
// history of what they sent.
const (
	historyMax = 256
	noncePause = 50 * time.Millisecond
	nonceWaits = 200 // pauses for a node to learn of an earlier transfer
)

// sentTransfer is one entry of an account's history.
type sentTransfer struct {
	Hash  chain.Hash `json:"hash"`
	Nonce uint64     `json:"nonce"`
	Node  string     `json:"node"` // peer ID
}

// Send signs a draft with a nonce of its own, hands it to n, and returns the encoded transaction.
func (w Wallet) Send(ctx context.Context, n *api.Client, d Draft) ([]byte, error) {
	lock, err := awaitLock(ctx, d.From.File)
	if err != nil {
		return nil, err
	}
	defer lock.Close()
	status, err := SameNetwork(ctx, n, w.Dir)
	if err != nil {
		return nil, err
	}
	p := payer{node: n, draft: d, historyFile: filepath.Join(w.Dir, "accounts", d.From.Name+home.HistorySuffix)}
	p.draft.request.Salt = max(env.Rand(ctx).Uint32(), 1)
	var history []sentTransfer
	if text, err := os.ReadFile(p.historyFile); err == nil {
		_ = json.Unmarshal(text, &history) // without a history, the node's check remains
	}
	p.elsewhere = slices.DeleteFunc(slices.Clone(history), func(s sentTransfer) bool { return s.Node == status.PeerID })
	t, err := p.submit(ctx)
	if err != nil {
		return nil, err
	}
	history = append(history[max(0, len(history)+1-historyMax):], sentTransfer{t.id(), t.nonce, status.PeerID})
	if text, err := json.Marshal(history); err == nil {
		_ = os.WriteFile(p.historyFile, text, 0o600) // the payment is made, also if the directory is read-only
	}
	return t.raw, nil
}

type signed struct {
	nonce uint64
	raw   []byte
}

func (t signed) id() chain.Hash { return chain.HashOf(t.raw) }

func awaitLock(ctx context.Context, path string) (io.Closer, error) {
	for {
		if lock, err := TryLock(path); !errors.Is(err, ErrInUse) {
			return lock, err
		}
		if err := env.Sleep(ctx, noncePause); err != nil {
			return nil, err
		}
	}
}

// payer finds a free nonce at one node.
type payer struct {
	node        *api.Client
	draft       Draft
	elsewhere   []sentTransfer // handed to other nodes
	historyFile string
}

// submit signs again only if the node has another transaction with the nonce. Unless the ledger takes a
// salt, a request that a proxy has repeated looks like that too.
func (p payer) submit(ctx context.Context) (t signed, _ error) {
	var refusal error
	for waits := 0; ; waits++ {
		account, err := p.node.Account(ctx, p.draft.From.Address)
		if err != nil {
			return t, err
		}
		if refusal != nil && account.Next == t.nonce { // the nonce was not the reason
			return t, refusal
		}
		t.nonce, refusal = account.Next, nil
		if t.raw, err = p.draft.Sign(t.nonce); err != nil {
			return t, err
		}
		var answer *api.StatusError
		switch err = p.attempt(ctx, t, waits < nonceWaits); {
		case err == nil:
			return t, nil
		case !errors.Is(err, errNodeBehind) && p.isSalted(t):
			if errors.Is(err, api.ErrDuplicate) || p.hasArrived(ctx, t) {
				return t, nil
			}
			if !lostNonce(err) || waits == nonceWaits {
				return t, fmt.Errorf("transaction %v: %w", t.id(), err)
			}
			refusal = err
		case waits == nonceWaits:
			return t, err
		case errors.As(err, &answer) && answer.Status == http.StatusBadRequest:
			refusal = err
		case errors.Is(err, api.ErrDuplicate), errors.Is(err, errNodeBehind):
			if err := env.Sleep(ctx, noncePause); err != nil {
				return t, err
			}
		default:
			return t, err
		}
	}
}

// isSalted reports whether no other wallet can have made the same transaction.
func (p payer) isSalted(t signed) bool {
	plain := p.draft
	plain.request.Salt = 0
	first, err := plain.Sign(t.nonce)
	second, _ := plain.Sign(t.nonce) // a ledger that differs each time may not know of salts
	return err == nil && bytes.Equal(first, second) && !bytes.Equal(first, t.raw)
}

func (p payer) hasArrived(ctx context.Context, t signed) bool {
	known, err := p.node.Tx(ctx, t.id())
	return err == nil && (known.Stage == api.Queued || known.Stage == api.Pending || known.Stage == api.Included)
}

// lostNonce reports whether a refusal says that another transaction has the nonce.
func lostNonce(refusal error) bool {
	text := refusal.Error()
	return strings.HasPrefix(text, mempool.ErrUnderpriced.Error()) || strings.Contains(text, " is spent")
}

var errNodeBehind = errors.New("the node has not seen an earlier transfer of this account")

// attempt submits t unless another node was given the same transfer or, while mayWait, its nonce.
func (p payer) attempt(ctx context.Context, t signed, mayWait bool) error {
	for _, s := range p.elsewhere {
		if s.Nonce == t.nonce && (mayWait || s.Hash == t.id()) {
			return fmt.Errorf("%w: %v with nonce %d went to %s; send there, or delete %s if that transfer is lost",
				errNodeBehind, s.Hash, s.Nonce, s.Node, p.historyFile)
		}
	}
	id, err := p.node.SubmitNew(ctx, t.raw)
	if err == nil && id != t.id() {
		return fmt.Errorf("the node took another transfer than the one sent: %v instead of %v", id, t.id())
	}
	return err
}
