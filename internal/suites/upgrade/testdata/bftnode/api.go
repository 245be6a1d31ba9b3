package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"net/http"
	"strconv"
	"strings"
	"sync"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/bftchain"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

type bftNode = bftchain.Node[[]string, string]

type status struct {
	Base, Height chain.BlockNo
	Tip          string
	Words        []string
	Pending      int
	BodyBytesMax int // of the blocks that the node has

	Round  uint64
	Leads  bool
	Voted  bool // in this round
	Voters int  // the validators whose votes of this round the node has
	Says   string
}

// serve answers GET /status, POST /submit?word=WORD&dots=COUNT and POST /connect.
func serve(ctx context.Context, s *registry.Scope, n *bftNode) error {
	connect := make(chan struct{})
	connectOnce := sync.OnceFunc(func() { close(connect) })
	http.HandleFunc("POST /connect", func(http.ResponseWriter, *http.Request) { connectOnce() })
	http.HandleFunc("GET /status", func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(describe(ctx, n)) // the test reports an answer that is cut off
	})
	http.HandleFunc("POST /submit", func(w http.ResponseWriter, r *http.Request) {
		raw := r.FormValue("word") + strings.Repeat(".", must(strconv.Atoi(r.FormValue("dots"))))
		if _, err := n.Pool.Submit(ctx, []byte(raw)); err != nil {
			http.Error(w, err.Error(), http.StatusConflict)
		}
	})
	go func() { log.Fatal(http.ListenAndServe(fmt.Sprint("127.0.0.1:", apiPort(*index)), nil)) }()
	select {
	case <-connect:
		return runMesh(ctx, s, n)
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func describe(ctx context.Context, n *bftNode) status {
	at, replica := stm.Peek(ctx, n.Chain.Selection), stm.Peek(ctx, n.Replica.Status)
	hash := at.Tip().Point.Hash
	s := status{
		Base: stm.Peek(ctx, n.Chain.Base).BlockNo, Height: at.Tip().BlockNo, Tip: fmt.Sprintf("%x", hash[:]),
		Words: at.State, Pending: stm.Peek(ctx, n.Pool.Stats).Count, Round: replica.Round, Says: replica.Explain(nil),
	}
	for height := s.Base + 1; height <= s.Height; height++ {
		if b, err := n.Chain.BlockAt(ctx, height); err == nil { // it can have been pruned meanwhile
			s.BodyBytesMax = max(s.BodyBytesMax, len(b.Body))
		}
	}
	self := keyOf(*index).Public()
	for i, m := range replica.Members {
		if len(m.Votes) > 0 {
			s.Voters++
		}
		if string(m.ID) == string(self[:]) {
			s.Leads, s.Voted = i == replica.Leader, len(m.Votes) > 0
		}
	}
	return s
}
