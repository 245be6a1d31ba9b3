package bodies

import (
	"fmt"
	"math"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host/internal/records"
	"github.com/synodkit/synod/consensus/internal/wire"
)

// KeepHeights is for how many decisions a valid body without a position is kept.
const KeepHeights = 256

// Journal stages writes that become durable before the replica's next vote.
type Journal interface {
	Put(key, value []byte)
	Delete(key []byte)
}

// Config is what a Set is made with. All fields but Adopts are required.
type Config struct {
	Layout  Layout
	Format  wire.Format
	Space   records.Space
	Journal Journal
	Arrived func() // is called for each new body
	Adopts  bool   // a verdict on a body with evidence outlasts its epoch
}

// Base is the last decision, on which all undecided bodies build.
type Base struct {
	Height       uint64
	Body         chain.Hash
	Epoch, Start uint64 // the epoch of the next height, and its first height
}

// Set is the bodies in memory.
type Set struct {
	config  Config
	base    Base
	voting  bool
	held    map[chain.Hash]*Body
	tree    *consensus.Tree[chain.Hash] // the valid bodies above the base, and their ancestors
	needed  map[chain.Hash]bool
	missing []chain.Hash
	unasked map[int][]chain.Hash // the latest of AddUnasked, by author
	changed bool                 // since the last TakeChanged
}

// Open returns a set with the stored bodies.
func Open(c Config, base Base) (*Set, error) {
	s := &Set{config: c, held: map[chain.Hash]*Body{}, needed: map[chain.Hash]bool{}, unasked: map[int][]chain.Hash{}}
	s.Reset(base)
	var all []*Body
	for _, section := range []string{records.ValidBodies, records.OtherBodies} {
		for e, err := range c.Space.Scan(c.Space.Section(section)) {
			if err != nil {
				return nil, err
			}
			b := s.Add(Decode(c.Format, chain.HashOf(e.Value), e.Value))
			if b.key != nil {
				c.Journal.Delete(e.Key)
				continue
			}
			// A verdict on placeholders and evidence may be of an epoch that has ended.
			b.valid = section == records.ValidBodies && !b.Void && (c.Adopts || len(b.Evidence) == 0 || b.Evidence[0][0].Epoch == base.Epoch)
			b.restored = true
			b.key, b.decided, all = e.Key, b.Height != 0 && b.Height <= base.Height, append(all, b)
		}
	}
	slices.SortFunc(all, compare)
	for _, b := range all {
		s.growTree(b)
	}
	return s, nil
}

// BeginEpoch says whether the replica votes. Only then are bodies stored.
func (s *Set) BeginEpoch(voting bool) {
	s.voting, s.changed = voting, true
	for _, b := range s.Undecided() { // a new member has inherited them
		s.Store(b)
	}
}

// Undecided returns the valid bodies that descend from the last decision, by height.
func (s *Set) Undecided() (all []*Body) {
	for _, b := range s.held {
		if b.valid && !b.decided && s.tree.Has(b.Hash) {
			all = append(all, b)
		}
	}
	slices.SortFunc(all, compare)
	return all
}

// Len returns the number of bodies.
func (s *Set) Len() int { return len(s.held) }

// Get returns a body, or nil.
func (s *Set) Get(hash chain.Hash) *Body { return s.held[hash] }

// Add returns the one copy of b that the set holds.
func (s *Set) Add(b *Body) *Body {
	if known := s.held[b.Hash]; known != nil {
		return known
	}
	b.since, s.held[b.Hash], s.changed = s.base.Height, b, true
	s.config.Arrived()
	return b
}

// AddUnasked adds a body that has come with its proposal, before any request names it. Sweep keeps the
// author's latest ones, up to limit, until they are valid or their height is decided.
func (s *Set) AddUnasked(b *Body, author, limit int) {
	if b = s.Add(b); b.unasked {
		return
	}
	b.unasked = true
	latest := append(s.unasked[author], b.Hash)
	if len(latest) > limit {
		if oldest := s.held[latest[0]]; oldest != nil {
			oldest.unasked = false
		}
		latest = latest[1:]
	}
	s.unasked[author] = latest
}

// Need returns a body and keeps it until Unmark. If it returns nil, the body is listed as missing.
func (s *Set) Need(hash chain.Hash) *Body {
	b := s.held[hash]
	if b == nil && !s.needed[hash] {
		s.missing = append(s.missing, hash)
	}
	s.needed[hash] = true
	return b
}

// Lacks reports whether a body is needed and not held.
func (s *Set) Lacks(hash chain.Hash) bool { return s.needed[hash] && s.held[hash] == nil }

// Missing returns the bodies that Need has not found since Unmark, in the order of the calls.
func (s *Set) Missing() []chain.Hash { return s.missing }

// MarkValid stores a body and its ancestors, and keeps them until a decision rules them out.
func (s *Set) MarkValid(ancestors []*Body, b *Body) {
	for _, ancestor := range ancestors {
		s.growTree(ancestor)
		s.Store(ancestor)
	}
	if b = s.Add(b); !b.valid && s.voting {
		s.unstore(b)
	}
	b.valid = true
	b.restored = false
	s.growTree(b)
	s.Store(b)
}

// MarkNamed says that a vertex names a body, which from now on stays only while it is needed.
func (s *Set) MarkNamed(b *Body) { s.Add(b).named = true }

// MarkDecided says that a body is applied. Advance or Reset must follow.
func (s *Set) MarkDecided(b *Body) {
	s.growTree(b)
	s.Add(b).decided = true
}

func (s *Set) growTree(b *Body) {
	if height, ok := s.tree.Height(b.Parent); ok && height+1 == b.Height && !s.tree.Has(b.Hash) {
		_ = s.tree.Add(b.Hash, b.Parent) // its conditions hold
	}
}

// Store adds a body, and on a voting replica writes it to the journal.
func (s *Set) Store(b *Body) {
	if b = s.Add(b); b.key != nil || b.Raw == nil || !s.voting {
		return
	}
	section := records.OtherBodies
	if b.valid {
		section = records.ValidBodies
	}
	b.key = append(s.config.Space.Key(section, b.Height), b.Hash[:]...)
	s.config.Journal.Put(b.key, b.Raw)
}

func (s *Set) unstore(b *Body) {
	if b.key != nil {
		s.config.Journal.Delete(b.key)
		b.key = nil
	}
}

// Advance moves to the next decision. The next Sweep drops the branches that it rules out.
func (s *Set) Advance(base Base) {
	s.base, s.changed = base, true
	s.tree.Finalize(base.Body)
}

// Reset drops all bodies at the end of an epoch, and returns the valid ones that were not decided.
func (s *Set) Reset(base Base) (discarded []*Body) {
	s.base, s.tree, s.changed = base, consensus.NewTree(base.Body, base.Height, math.MaxInt), true
	s.Unmark()
	clear(s.unasked)
	return s.drop(func(*Body) bool { return true })
}

// HandOver is like Reset, but keeps the payloads that descend from the new base.
func (s *Set) HandOver(base Base) (discarded []*Body) {
	s.Advance(base)
	s.Unmark()
	clear(s.unasked)
	return s.drop(func(b *Body) bool { return b.Void || b.decided || !s.tree.Has(b.Hash) })
}

// Unmark forgets which bodies are needed.
func (s *Set) Unmark() {
	s.missing = nil
	clear(s.needed)
}

// Sweep drops the bodies that are of no more use, and returns the valid ones that were not decided.
func (s *Set) Sweep() (discarded []*Body) {
	return s.drop(func(b *Body) bool {
		if s.config.Layout == Unordered && b.valid && !b.decided && !b.named && s.base.Height-b.since < KeepHeights {
			return false
		}
		if b.unasked && !b.valid && b.Height > s.base.Height {
			return false
		}
		return !s.needed[b.Hash] && (!s.tree.Has(b.Hash) || b.Hash == s.tree.Root())
	})
}

func (s *Set) drop(useless func(*Body) bool) (discarded []*Body) {
	var dropped []*Body
	for _, b := range s.held {
		if useless(b) {
			dropped = append(dropped, b)
		}
	}
	slices.SortFunc(dropped, compare)
	for _, b := range dropped {
		delete(s.held, b.Hash)
		s.unstore(b)
		s.changed = true
	}
	return slices.DeleteFunc(dropped, func(b *Body) bool { return !b.valid || b.decided })
}

// TakeChanged returns the encoded bodies in a new map, or nil if nothing has changed since the last call.
func (s *Set) TakeChanged() map[chain.Hash][]byte {
	if !s.changed {
		return nil
	}
	s.changed = false
	encoded := make(map[chain.Hash][]byte, len(s.held))
	for hash, b := range s.held {
		if b.Raw != nil {
			encoded[hash] = b.Raw
		}
	}
	return encoded
}

// Check returns an error if an invariant is broken.
func (s *Set) Check() error {
	for _, b := range s.held {
		if s.voting && b.valid && !b.decided && b.key == nil {
			return fmt.Errorf("bodies: %v is valid and not stored", b.Hash)
		}
	}
	for _, hash := range s.missing {
		if !s.needed[hash] {
			return fmt.Errorf("bodies: %v is missing and not needed", hash)
		}
	}
	if s.config.Layout != Unordered && s.tree.Root() != s.base.Body {
		return fmt.Errorf("bodies: the tree is rooted at %v, and decision %d is %v", s.tree.Root(), s.base.Height, s.base.Body)
	}
	return nil
}
