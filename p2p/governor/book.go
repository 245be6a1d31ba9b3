package governor

import (
	"time"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/peersharing"
	"github.com/synodkit/synod/stm/persist"
)

const (
	failedMax = 5 // then a peer that is no root is forgotten
	askLeast  = time.Second
	askMost   = 15 * time.Minute
)

// book is all that is known of peers, as a value: each event gives a new one.
type book struct {
	peers   persist.Trie[p2p.PeerID, Peer]
	churned time.Time
}

func (b book) change(id p2p.PeerID, f func(p *Peer)) book {
	if p, ok := b.peers.Get(id); ok {
		f(&p)
		b.peers = b.peers.Set(id, p)
	}
	return b
}

// moment is when something happens, and the chance that it brings.
type moment struct {
	now   time.Time
	dice  uint64
	retry pauses
}

// meet notes who is connected now and who no longer is.
func (b book) meet(connected []p2p.PeerID, at moment) (next book, changed bool) {
	here := make(map[p2p.PeerID]bool, len(connected))
	for _, id := range connected {
		here[id] = true
		if p, _ := b.peers.Get(id); !p.Connected {
			p.ID, p.Connected, p.Since = id, true, at.now
			b.peers, changed = b.peers.Set(id, p), true
		}
	}
	old := b
	for id, p := range old.peers.All() {
		if !here[id] && (p.Connected || p.Dialled && !p.dialling) {
			b, changed = b.lost(p, at), true
		}
	}
	return b, changed
}

// lost notes the end of a connection. One that has lasted makes up for all failures before it.
func (b book) lost(p Peer, at moment) book {
	if p.Connected && at.now.Sub(p.Since) > at.retry.most {
		p.Failed = 0
	}
	p.Connected, p.Dialled, p.Active = false, p.dialling, false
	return b.failed(p, at)
}

// failed puts the next dial off.
func (b book) failed(p Peer, at moment) book {
	if again := at.now.Add(at.retry.after(p.Failed, at.dice)); again.After(p.DialAt) {
		p.DialAt = again
	}
	p.Failed++
	p.renewed = false
	if !p.Root && (p.Addr == "" || p.Failed >= failedMax) {
		b.peers = b.peers.Delete(p.ID)
		return b
	}
	b.peers = b.peers.Set(p.ID, p)
	return b
}

// dialled notes how a dial has ended.
func (b book) dialled(id p2p.PeerID, ok bool, at moment) book {
	p, known := b.peers.Get(id)
	if !known {
		return b
	}
	p.dialling = false
	if !ok {
		p.Dialled = false
		p.rotate()
		return b.failed(p, at)
	}
	b.peers = b.peers.Set(id, p)
	return b
}

// start notes what a decision has set going.
func (b book) start(todo []Action, at moment, churn time.Duration) book {
	for _, a := range todo {
		b = b.change(a.Peer, func(p *Peer) {
			switch a.Do {
			case Dial:
				p.Dialled, p.dialling = true, true
			case Activate, Rest:
				p.Active = a.Do == Activate
			case Ask:
				p.asking, p.AskAt = true, at.now.Add(pauses{askLeast, askMost}.after(p.Asked, at.dice))
				p.Asked++
			case Drop:
				p.DialAt = at.now.Add(churn)
			}
		})
		if a.Do == Rest || a.Do == Drop {
			b.churned = at.now
		}
	}
	return b
}

// learn takes addresses that source tells, of itself or of others, as far as there is room: nobody tells more than a quarter of what we remember, those who
// came to us and told of themselves make up half of it at most, and who is told of pushes out only who could not be reached.
func (b book) learn(self, source p2p.PeerID, addrs []string, most int) book {
	for _, addr := range addrs {
		id := peersharing.PeerOf(addr)
		p, known := b.peers.Get(id)
		if id == self || id == "" || known && p.Root {
			continue
		}
		if renews := source == id && p.Failed > 0 && !p.renewed; p.Addr != "" && !renews {
			if source == id && p.announced == "" {
				b = b.change(id, func(p *Peer) { p.announced = addr })
			}
			if source == id || source == p.Source {
				b = b.change(id, func(p *Peer) { p.addAlternate(addr) })
			}
			continue
		}
		room := most / 4
		if source == id {
			room = most / 2
		}
		if b.count(func(p Peer) bool {
			return p.Addr != "" && !p.Root && (p.Source == source || source == id && p.Source == p.ID)
		}) >= max(room, 1) {
			continue
		}
		if b.count(func(p Peer) bool { return p.Addr != "" }) >= most {
			var made bool
			if b, made = b.forget(); !made {
				continue
			}
		}
		p.ID, p.Addr, p.Source = id, addr, source
		p.alternates, p.renewed = "", source == id
		b.peers = b.peers.Set(id, p)
	}
	return b
}

// forget drops the peer that has failed most and is nobody's concern now, if there is one.
func (b book) forget() (next book, made bool) {
	var worst Peer
	for _, p := range b.peers.All() {
		if !p.Root && !p.Connected && !p.Dialled && p.Failed > worst.Failed {
			worst = p
		}
	}
	if worst.Failed == 0 {
		return b, false
	}
	b.peers = b.peers.Delete(worst.ID)
	return b, true
}

func (b book) count(is func(Peer) bool) (n int) {
	for _, p := range b.peers.All() {
		if is(p) {
			n++
		}
	}
	return n
}
