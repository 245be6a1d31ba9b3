package builtin_test

import (
	"testing"

	"github.com/synodkit/synod/catalog/builtin"
)

// This is the one scenario that runs on the whole catalogue in the quick form.
func TestEveryEntryDecidesBlocks(t *testing.T) {
	for _, e := range builtin.Catalog() {
		t.Run(e.Name, func(t *testing.T) {
			simulateWords(t, e, func(c *wordCluster) {
				c.Start(c.All()...)
				c.Reach(1, c.All()...)
				c.Include(1, []byte("word"))
				c.Agree(c.Height(1), c.All()...)
			})
		})
	}
}
