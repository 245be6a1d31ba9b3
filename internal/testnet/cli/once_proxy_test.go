package cli

import (
	"bytes"
	"context"
	"io"
	"math/rand/v2"
	"net/http"
	"sync"

	"github.com/synodkit/synod/internal/testnet/api"
)

type mishap int

const (
	noMishap mishap = iota
	dropRequest
	dropReply
	repeatRequest // at any node, and give the second answer
	failOver      // deliver a transaction, and answer as a node that lags and refuses it
	delayRequest  // fail now, and deliver it later
	oldReply      // give the first answer that this question ever got
	killBefore    // kill the wallet before the node gets the request
	killAfter
	mishapCount
)

// unreliableProxy is a load balancer for one wallet.
type unreliableProxy struct {
	nodes []*api.Client

	mu    sync.Mutex
	first map[string]proxyAnswer
	late  []proxyRequest
}

type proxyRequest struct {
	method, path string
	header       http.Header
	body         []byte
}

type proxyAnswer struct {
	status int
	body   string
}

var badGateway = proxyAnswer{http.StatusBadGateway, `{"error": "bad gateway"}`}

// handler serves one run of the wallet. Without dice, it passes everything to the first node.
func (p *unreliableProxy) handler(dice *rand.Rand, kill func()) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return
		}
		request := proxyRequest{r.Method, r.URL.RequestURI(), r.Header.Clone(), body}
		request.header.Del("Accept-Encoding")
		p.mu.Lock()
		a := p.answer(r.Context(), dice, request, kill)
		p.mu.Unlock()
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(a.status)
		_, _ = io.WriteString(w, a.body)
	}
}

func (p *unreliableProxy) answer(ctx context.Context, dice *rand.Rand, r proxyRequest, kill func()) proxyAnswer {
	if dice == nil {
		return p.forward(ctx, p.nodes[0], r)
	}
	if dice.IntN(20) == 0 {
		p.deliverLate(ctx)
	}
	forward := func() proxyAnswer { return p.forward(ctx, p.nodes[dice.IntN(len(p.nodes))], r) }
	switch m := drawMishap(dice, r); m {
	case dropRequest:
		return badGateway
	case dropReply:
		forward()
		return badGateway
	case repeatRequest:
		forward()
	case failOver:
		if r.path == "/tx" {
			forward()
			return proxyAnswer{http.StatusBadRequest, `{"error": "insufficient funds"}`}
		}
	case delayRequest:
		p.late = append(p.late, r)
		return badGateway
	case oldReply:
		if old, ok := p.first[r.path]; ok {
			return old
		}
	case killBefore, killAfter:
		if m == killAfter {
			forward()
		}
		kill()
		<-ctx.Done()
		return badGateway
	}
	return forward()
}

// drawMishap hits every fifth request, and most submissions.
func drawMishap(dice *rand.Rand, r proxyRequest) mishap {
	if dice.IntN(5) == 0 || r.path == "/tx" && dice.IntN(2) == 0 {
		return 1 + mishap(dice.IntN(int(mishapCount)-1))
	}
	return noMishap
}

func (p *unreliableProxy) deliverLate(ctx context.Context) {
	for _, r := range p.late {
		p.forward(ctx, p.nodes[0], r)
	}
	p.late = nil
}

func (p *unreliableProxy) forward(ctx context.Context, node *api.Client, r proxyRequest) proxyAnswer {
	request, err := http.NewRequestWithContext(ctx, r.method, node.URL()+r.path, bytes.NewReader(r.body))
	if err != nil {
		return badGateway
	}
	request.Header = r.header
	res, err := node.HTTP().Do(request)
	if err != nil {
		return badGateway
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err != nil {
		return badGateway
	}
	a := proxyAnswer{res.StatusCode, string(body)}
	if _, known := p.first[r.path]; !known && r.method == http.MethodGet {
		p.first[r.path] = a
	}
	return a
}
