package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/examples/testnet/api"
	"github.com/synodkit/synod/examples/testnet/home"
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

// submitPayment signs t with a nonce of its own and hands it to n.
func submitPayment(ctx context.Context, n peer, dir string, from home.Account, genesis chain.Hash, t coin.Transfer) (coin.Transfer, error) {
	base := filepath.Join(dir, "accounts", from.Name)
	lock, err := awaitLock(ctx, base+".key")
	if err != nil {
		return t, err
	}
	defer lock.Close()
	status, err := n.Status(ctx)
	if err != nil {
		return t, err
	}
	var history []sentTransfer
	if text, err := os.ReadFile(base + ".sent"); err == nil {
		_ = json.Unmarshal(text, &history) // without a history, the node's check remains
	}
	elsewhere := slices.DeleteFunc(slices.Clone(history), func(s sentTransfer) bool { return s.Node == status.PeerID })
	p := payer{node: n, from: from, genesis: genesis, elsewhere: elsewhere, historyFile: base + ".sent"}
	if t, err = p.submit(ctx, t); err != nil {
		return t, err
	}
	history = append(history[max(0, len(history)+1-historyMax):], sentTransfer{t.ID(), t.Nonce, status.PeerID})
	if text, err := json.Marshal(history); err == nil {
		_ = os.WriteFile(p.historyFile, text, 0o600) // the payment is made, also if the directory is read-only
	}
	return t, nil
}

func awaitLock(ctx context.Context, path string) (io.Closer, error) {
	for {
		if lock, err := tryLock(path); !errors.Is(err, errInUse) {
			return lock, err
		}
		if err := env.Sleep(ctx, noncePause); err != nil {
			return nil, err
		}
	}
}

// payer finds a free nonce at one node.
type payer struct {
	node        peer
	from        home.Account
	genesis     chain.Hash
	elsewhere   []sentTransfer // handed to other nodes
	historyFile string
}

// submit signs again only after the node has definitely not taken an attempt, so it never pays twice.
func (p payer) submit(ctx context.Context, t coin.Transfer) (coin.Transfer, error) {
	var refusal error
	for waits := 0; ; waits++ {
		account, err := p.node.Account(ctx, p.from.Address())
		if err != nil {
			return t, err
		}
		if refusal != nil && account.Next == t.Nonce { // the nonce was not the reason
			return t, refusal
		}
		t.Nonce, refusal = account.Next, nil
		t = coin.Sign(p.from.Key, p.genesis, t)
		var answer *api.StatusError
		switch err = p.attempt(ctx, t, waits < nonceWaits); {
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

var errNodeBehind = errors.New("the node has not seen an earlier transfer of this account")

// attempt submits t unless another node was given the same transfer or, while mayWait, its nonce.
func (p payer) attempt(ctx context.Context, t coin.Transfer, mayWait bool) error {
	for _, s := range p.elsewhere {
		if s.Nonce == t.Nonce && (mayWait || s.Hash == t.ID()) {
			return fmt.Errorf("%w: %v with nonce %d went to %s; send there, or delete %s if that transfer is lost",
				errNodeBehind, s.Hash, s.Nonce, s.Node, p.historyFile)
		}
	}
	id, err := p.node.SubmitNew(ctx, t.Bytes())
	if err == nil && id != t.ID() {
		return fmt.Errorf("the node took another transfer than the one sent: %v instead of %v", id, t.ID())
	}
	return err
}
