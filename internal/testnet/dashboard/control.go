package dashboard

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/textfile"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/stm"
)

// Controller injects and repairs faults. Nodes are numbered as Config.Nodes lists them.
type Controller interface {
	Kill(ctx context.Context, node int) error
	Restart(ctx context.Context, node int) error
	Pause(ctx context.Context, node int) error
	Resume(ctx context.Context, node int) error
	Partition(ctx context.Context, groups [][]int) error
	Heal(ctx context.Context) error
}

// Order is a transaction that the page's form asks for.
type Order struct {
	Node   int       `json:"node"`
	Action string    `json:"action"`
	From   string    `json:"from"` // one of Config.Accounts
	Args   spec.Args `json:"args"` // as typed; an address may be an account's name
	ID     string    `json:"id"`   // if set, all orders with it are one payment
}

// Uncertain marks an error of Config.Send after which the payment may have run. The page then repeats the order.
// It gives up after status 400, and after any other error of an order's first attempt.
func Uncertain(err error) error {
	return &api.StatusError{Status: http.StatusGatewayTimeout, Reason: err.Error()}
}

// sendTimeout is below the server's limit. A browser may repeat a request that gets no answer, and so pay twice.
const (
	sendTimeout   = 20 * time.Second
	sendAnswerMax = sendTimeout + 10*time.Second // replaces the server's usual limit
)

func (d *Dashboard) sendRoute() api.Route {
	route := api.JSON("POST /api/send", "", d.send)
	answer := route.Handler
	route.Handler = func(w http.ResponseWriter, r *http.Request) {
		_ = http.NewResponseController(w).SetWriteDeadline(env.Now(r.Context()).Add(sendAnswerMax)) // a writer without deadlines needs none
		answer(w, r)
	}
	return route
}

func (d *Dashboard) send(r *http.Request) (receipt api.Receipt, err error) {
	ctx, cancel := env.WithTimeout(r.Context(), sendTimeout)
	defer cancel()
	o, err := decode[Order](r)
	if err != nil {
		return receipt, err
	}
	n, err := d.node(ctx, o.Node)
	if err != nil {
		return receipt, err
	}
	if !slices.ContainsFunc(d.config.Accounts, func(a Account) bool { return a.Name == o.From }) {
		return receipt, invalid("from is %.80q, which is no account of this network", o.From)
	}
	if err := checkRunning(n); err != nil {
		return receipt, err
	}
	client, err := connect(n)
	if err != nil {
		return receipt, err
	}
	defer client.Close()
	receipt.Hash, err = d.config.Send(ctx, client, o)
	return receipt, refusal(err)
}

// target is the body of a control request.
type target struct {
	Node   *int    `json:"node"`
	Groups [][]int `json:"groups"`
}

func (d *Dashboard) control(r *http.Request) (api.Probe, error) {
	t, err := decode[target](r)
	if err != nil {
		return api.Probe{}, err
	}
	ctx, c, fault := r.Context(), d.config.Control, r.PathValue("fault")
	onNode := map[string]func(context.Context, int) error{"kill": c.Kill, "restart": c.Restart, "pause": c.Pause, "resume": c.Resume}[fault]
	switch {
	case fault == "heal":
		err = c.Heal(ctx)
	case fault == "partition":
		err = c.Partition(ctx, t.Groups)
	case onNode == nil:
		err = api.NotFound("%.40q: want kill, restart, pause, resume, partition or heal", fault)
	case t.Node == nil:
		err = invalid("node is missing")
	default:
		if _, err = d.node(ctx, *t.Node); err == nil {
			err = onNode(ctx, *t.Node)
		}
		if err != nil && d.hasEffect(ctx, fault, *t.Node) {
			err = nil
		}
	}
	return api.Probe{OK: true}, refusal(err)
}

// hasEffect reports whether a node is in the state that a command asks for. The page shows a button for a
// moment after its command, so the second of two quick presses finds nothing left to do.
func (d *Dashboard) hasEffect(ctx context.Context, fault string, node int) bool {
	goal, ok := map[string]string{"kill": Down, "pause": Paused, "resume": Running}[fault]
	n, err := d.node(ctx, node)
	return ok && err == nil && n.State == goal
}

// switchTraffic starts or stops the generated transactions.
func (d *Dashboard) switchTraffic(r *http.Request) (api.Probe, error) {
	body, err := decode[struct {
		On *bool `json:"on"`
	}](r)
	switch {
	case err != nil:
	case d.config.Traffic == nil:
		err = invalid("the ledger generates no traffic, or a scenario controls it")
	case body.On == nil:
		err = invalid("on is missing, want true or false")
	default:
		err = stm.Do(r.Context(), func(tx *stm.Tx) error { d.config.Traffic.Set(tx, *body.On); return nil })
	}
	return api.Probe{OK: true}, err
}

func (d *Dashboard) node(ctx context.Context, i int) (Node, error) {
	nodes, err := d.config.Nodes(ctx)
	if err != nil {
		return Node{}, err
	}
	if i < 0 || i >= len(nodes) {
		return Node{}, invalid("node is %d, want 0 to %d", i, len(nodes)-1)
	}
	return nodes[i], nil
}

// checkRunning gives a status that lets an open payment wait for the node.
func checkRunning(n Node) error {
	if n.State == Running {
		return nil
	}
	return &api.StatusError{Status: http.StatusServiceUnavailable, Reason: n.Name + " is " + n.State}
}

func decode[T any](r *http.Request) (body T, err error) {
	decoder := json.NewDecoder(r.Body)
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&body); err != nil {
		return body, invalid("want a JSON object of at most 256 KiB: %w", textfile.Explain(err))
	}
	return body, nil
}

func invalid(format string, args ...any) error {
	return &api.InvalidError{Reason: fmt.Errorf(format, args...)}
}

// refusal gives status 400 to an error that has no status.
func refusal(err error) error {
	if err == nil || errors.As(err, new(*api.StatusError)) {
		return err
	}
	return &api.InvalidError{Reason: err}
}
