package state

import "sync"

// What a decoded page takes in memory besides its keys and values, in bytes.
const (
	pageOverhead  = 192
	childOverhead = 88
	entryOverhead = 120
)

type cacheKey struct {
	id    pageID
	level uint8
}

// cache holds decoded pages in two generations. A page that is not used for a whole generation goes.
type cache struct {
	bytesMax int

	mu         sync.Mutex
	young, old map[cacheKey]*subtree
	youngBytes int
}

func (c *cache) get(n *node) *subtree {
	c.mu.Lock()
	defer c.mu.Unlock()
	key := cacheKey{n.id(), n.level}
	p := c.young[key]
	if p == nil {
		if p = c.old[key]; p != nil {
			c.add(n, p)
		}
	}
	return p
}

func (c *cache) put(n *node, p *subtree) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.add(n, p)
}

func (c *cache) add(n *node, p *subtree) {
	size := pageOverhead + fanout*childOverhead
	if !n.isBranch() {
		size = pageOverhead + int(n.count*entryOverhead+n.bytes)
	}
	if size > c.bytesMax/2 {
		return
	}
	if c.youngBytes += size; c.young == nil || c.youngBytes > c.bytesMax/2 {
		c.old, c.young, c.youngBytes = c.young, map[cacheKey]*subtree{}, size
	}
	c.young[cacheKey{n.id(), n.level}] = p
}

func (c *cache) remove(n *node) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.young, cacheKey{n.id(), n.level})
	delete(c.old, cacheKey{n.id(), n.level})
}
