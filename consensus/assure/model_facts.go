package assure

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// factHost models the host of a host.Family.
type factHost struct {
	*ghost
	merges, slow    bool
	rounds, heights uint64
	unapplied       uint64 // the first height that is never applied

	decided  *rule.Var[[]decision] // by the rules, ever; by height
	log      *rule.Var[[]decision] // applied
	starts   *rule.Var[uint8]
	slot     *rule.Var[uint64]
	waiting  *rule.Var[uint32] // a bit for each height that is decided and not applied
	requests *rule.Var[[]request]
}

type decision struct {
	Height uint64
	Bodies []chain.Hash
	Proof  []byte
}

// String leaves the proof out.
func (d decision) String() string { return fmt.Sprint(d.Height, ":", d.Bodies) }

// request is a Build, a Validate, or an idle Entered with its round as the token.
type request struct {
	Kind string
	host.Validate
}

// heightsMax is the length of the longest chain that host.ModelBody can name.
const heightsMax = 16

func modelFacts(w *rule.World[*modelMember], f host.Family[anyState], s host.Spec[anyState], m host.Model[anyState], rounds *roundSetup) error {
	e, err := modelEpoch(f, m)
	switch {
	case err != nil:
		return err
	case f.Table == nil:
		return errors.New("the protocol has no Table")
	case m.Unsynced && len(f.Facts) > 0:
		return errors.New("it is Unsynced, but facts always wait for the disk")
	}
	e.Window = cmp.Or(m.Rounds, e.Window)
	heights := min(cmp.Or(m.Heights, heightsMax), heightsMax)
	versions, moves, unapplied := []uint32{f.Traits.Version}, factMoves(m.SlowHost, f.Traits.Ticks), heights
	if rounds != nil {
		versions, unapplied = slices.Compact([]uint32{rounds.from, rounds.to}), heightsMax
		moves = append(factMoves(true, false), onlyIf(f.Traits.Ticks, moveNextSlot())...)
	}
	var tables []rule.Table[anyState]
	for _, e.Version = range versions {
		for e.Self = 0; int(e.Self) < m.Members; e.Self++ {
			e.Keys = Keys(int(e.Self))
			tables = append(tables, f.Table(e))
		}
		if s.FaultyFacts != nil && len(m.Faulty) > 0 {
			w.FaultyFacts = append(w.FaultyFacts, s.FaultyFacts(e, m)...)
		}
	}
	which := func(p rule.Peer) int {
		if rounds != nil && rounds.upgraded[p] {
			return m.Members + int(p)
		}
		return int(p)
	}
	w.Table, err = hostedTable(f.Name, tables, which, func(s *rule.Space, member *modelMember) {
		member.facts = &factHost{
			ghost: member.ghost, merges: f.Traits.Merges, slow: m.SlowHost, rounds: m.Rounds, heights: heights, unapplied: unapplied,
			decided: rule.History[[]decision](s, "host.decided", nil), log: rule.History[[]decision](s, "host.applied", nil),
			starts: rule.History(s, "host.starts", uint8(0)), slot: rule.History(s, "host.slot", uint64(0)),
			waiting: rule.Volatile(s, "host.waiting", uint32(0)), requests: rule.Volatile[[]request](s, "host.requests", nil),
		}
	})
	hosts := func(ms []*modelMember) []*factHost {
		return each(ms, func(m *modelMember) *factHost { return m.facts })
	}
	w.Host = func(tx *rule.Tx, m *modelMember, msg rule.Message) { m.facts.receive(tx, msg.Body) }
	w.Start = func(tx *rule.Tx, m *modelMember) { m.facts.start(tx) }
	w.Moves = append(w.Moves, rule.Embed(moves, hosts)...)
	w.Invariant = func(tx *rule.Tx, ms []*modelMember) error { return decisionsAgree(tx, hosts(ms)) }
	w.Goal = func(tx *rule.Tx, ms []*modelMember) bool {
		return slices.ContainsFunc(ms, func(m *modelMember) bool { return m.Decided(tx) > 0 })
	}
	return err
}

// modelEpoch returns the first epoch with the model's weights, as member 0 sees it.
func modelEpoch(p host.Protocol, m host.Model[anyState]) (host.Epoch, error) {
	e, err := Epoch(p, m.Members, 0)
	if err != nil || m.Weights == nil {
		return e, err
	}
	var weighted []consensus.Member
	for i, weight := range m.Weights {
		weighted = append(weighted, consensus.Member{ID: ID(i), Weight: weight})
	}
	if e.Members, err = consensus.NewSet(weighted...); err != nil {
		return e, err
	}
	_, traits := p.Describe()
	e.Rotation = e.Members.Rotation()
	return e.WithTraits(traits), nil
}

func factMoves(slow, ticks bool) (moves []rule.Rule[[]*factHost]) {
	if slow {
		moves = append(moves,
			move("answer", (*factHost).answerable, (*factHost).answer),
			move("apply", (*factHost).applicable, (*factHost).apply),
			move("learn", (*factHost).learnable, (*factHost).learn))
	}
	if ticks {
		moves = append(moves, move("tick", func(h *factHost, tx *rule.Tx, _ []*factHost) []uint64 {
			return []uint64{h.slot.Get(tx) + 1, h.slot.Get(tx) + 2} // a slot may be skipped
		}, (*factHost).tick))
	}
	return moves
}

func (h *factHost) tick(tx *rule.Tx, _ []*factHost, slot uint64) {
	h.within(tx, slot, h.rounds)
	h.slot.Set(tx, slot)
	h.tell(tx, host.Tick{Slot: slot, Length: timeout})
}

func (h *factHost) applied(tx *rule.Tx) uint64 { return uint64(len(h.log.Get(tx))) }

func (h *factHost) start(tx *rule.Tx) {
	h.starts.Set(tx, h.starts.Get(tx)+1)
	if log := h.log.Get(tx); len(log) > 0 {
		h.tell(tx, log[len(log)-1].learned())
	}
	h.tell(tx, host.Applied{Height: h.applied(tx), Restored: true})
	if slot := h.slot.Get(tx); slot > 0 {
		h.tell(tx, host.Tick{Slot: slot, Length: timeout})
	}
}

func (d decision) learned() host.Learned {
	return host.Learned{Decide: host.Decide{Height: d.Height, Bodies: d.Bodies, Proof: d.Proof}}
}

func (h *factHost) receive(tx *rule.Tx, message any) {
	switch m := message.(type) {
	case host.Entered:
		h.within(tx, m.Round, h.rounds)
		if m.Idle {
			h.ask(tx, request{"work", host.Validate{Token: m.Round, Height: m.Height}})
		}
	case host.Build:
		h.ask(tx, request{"build", host.Validate{Token: m.Token, Height: m.Height, Parent: m.Parent}})
	case host.Validate:
		h.ask(tx, request{"validate", m})
	case host.Decide:
		h.decide(tx, decision{m.Height, m.Bodies, m.Proof})
	case host.Note: // a model has one epoch
	case host.Prefer:
		if slices.Contains(m.Head[:], host.InvalidPayload) {
			h.fail(tx, validity, "prefers %v", m.Head)
		}
	default:
		h.fail(tx, contract, "sends the host a %T", m)
	}
	if h.slow {
		return
	}
	for ds := h.applicable(tx, nil); len(ds) > 0; ds = h.applicable(tx, nil) {
		h.apply(tx, nil, ds[0])
	}
	for _, r := range h.answerable(tx, nil) {
		h.answer(tx, nil, r)
	}
}

func (h *factHost) ask(tx *rule.Tx, r request) {
	if _, known := h.parent(tx, r); known && !h.slow {
		h.answer(tx, nil, r)
	} else if rs := h.requests.Get(tx); !slices.Contains(rs, r) {
		h.requests.Set(tx, append(slices.Clip(rs), r))
	}
}

// parent returns the parent of the body that r is about, and whether the host knows it yet.
func (h *factHost) parent(tx *rule.Tx, r request) (chain.Hash, bool) {
	switch {
	case h.merges || r.Kind == "work":
		return chain.Hash{}, true
	case r.Parent != chain.Hash{} || r.Height <= 1:
		return r.Parent, heightOf(r.Parent) < heightsMax
	case r.Height-1 > h.applied(tx):
		return chain.Hash{}, false
	}
	return h.log.Get(tx)[r.Height-2].Bodies[0], true
}

func (h *factHost) answerable(tx *rule.Tx, _ []*factHost) []request {
	return slices.DeleteFunc(slices.Clone(h.requests.Get(tx)), func(r request) bool { _, known := h.parent(tx, r); return !known })
}

func (h *factHost) answer(tx *rule.Tx, _ []*factHost, r request) {
	if rs := h.requests.Get(tx); len(rs) > 0 {
		h.requests.Set(tx, slices.DeleteFunc(slices.Clone(rs), func(x request) bool { return x == r }))
	}
	parent, _ := h.parent(tx, r)
	height := heightOf(parent) + 1
	placed := h.merges || r.Height == 0 || r.Height == height
	switch {
	case r.Kind == "work":
		h.tell(tx, host.Work{View: host.View{Height: r.Height, Round: r.Token}})
	case r.Kind == "validate":
		valid := placed && heightOf(r.Body) == height && extends(r.Body, parent) && isValid(r.Body)
		h.tell(tx, host.Validated{Token: r.Token, Body: r.Body, Valid: valid})
	case !placed:
		h.fail(tx, contract, "builds at height %d on %v", r.Height, parent)
	default:
		payload := "Aa"[h.starts.Get(tx)%2] + byte(h.self)
		h.tell(tx, host.Built{Token: r.Token, Height: height, Body: host.ModelBody(parent, r.Token, payload)})
	}
}

func (h *factHost) decide(tx *rule.Tx, d decision) {
	ds := h.decided.Get(tx)
	at, known := slices.BinarySearchFunc(ds, d, func(a, b decision) int { return cmp.Compare(a.Height, b.Height) })
	switch {
	case d.Height == 0 || !h.merges && len(d.Bodies) != 1:
		h.fail(tx, contract, "decides %d bodies at height %d", len(d.Bodies), d.Height)
	case slices.ContainsFunc(d.Bodies, func(b chain.Hash) bool { return !isValid(b) || !h.merges && heightOf(b) != d.Height }):
		h.fail(tx, validity, "decides %v at height %d", d.Bodies, d.Height)
	case known && !slices.Equal(ds[at].Bodies, d.Bodies):
		h.fail(tx, agreement, "decides %v after %v", d, ds[at])
	default:
		h.within(tx, d.Height, h.heights)
		if !known {
			h.decided.Set(tx, slices.Insert(slices.Clone(ds), at, d))
		}
		if d.Height > h.applied(tx) && d.Height < h.unapplied { // applying the last would begin another
			h.waiting.Set(tx, h.waiting.Get(tx)|1<<d.Height)
		}
	}
}

func (h *factHost) applicable(tx *rule.Tx, _ []*factHost) []decision {
	if h.waiting.Get(tx)&(2<<h.applied(tx)) == 0 {
		return nil
	}
	return h.learnable(tx, []*factHost{h})
}

func (h *factHost) learnable(tx *rule.Tx, from []*factHost) (next []decision) {
	for _, other := range from {
		for _, d := range other.decided.Get(tx) {
			if d.Height == h.applied(tx)+1 && d.Height < h.unapplied {
				next = append(next, d)
			}
		}
	}
	return next
}

func (h *factHost) learn(tx *rule.Tx, _ []*factHost, d decision) {
	h.tell(tx, d.learned())
	h.apply(tx, nil, d)
}

func (h *factHost) apply(tx *rule.Tx, _ []*factHost, d decision) {
	h.log.Set(tx, append(slices.Clip(h.log.Get(tx)), d))
	h.waiting.Set(tx, h.waiting.Get(tx)&^(1<<d.Height))
	h.tell(tx, host.Applied{Height: d.Height})
}

// decisionsAgree requires that all decisions are equal at equal heights, and lie on one chain.
func decisionsAgree(tx *rule.Tx, hosts []*factHost) error {
	for i, a := range hosts {
		for _, x := range a.decided.Get(tx) {
			for _, b := range hosts[i:] {
				for _, y := range b.decided.Get(tx) {
					if x.Height == y.Height && !slices.Equal(x.Bodies, y.Bodies) ||
						!a.merges && !extends(x.Bodies[0], y.Bodies[0]) && !extends(y.Bodies[0], x.Bodies[0]) {
						return fmt.Errorf("%w: %v decides %v, %v decides %v", ErrDisagreement, a, x, b, y)
					}
				}
			}
		}
	}
	return nil
}

// These read the results of host.ModelBody.

func heightOf(body chain.Hash) uint64 { return uint64(len(bytes.TrimRight(body[:], "\x00")) / 2) }

func extends(body, ancestor chain.Hash) bool {
	return bytes.HasPrefix(body[:], ancestor[:2*heightOf(ancestor)])
}

func isValid(body chain.Hash) bool {
	n := heightOf(body)
	return n > 0 && body[2*n-1] != host.InvalidPayload
}
