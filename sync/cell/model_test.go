package cell_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/cell"
)

// A Model tells values apart by their contents, so nothing in a Mailbox may count its past operations.
func TestMailboxHasFinitelyManyStatesInAModel(t *testing.T) {
	box := cell.NewMailbox(2, func(v int) int { return v }, func(_, v int) int { return v })
	bodies := []func(*stm.Tx) error{
		func(tx *stm.Tx) error { _, err := box.Put(tx, 0); return err },
		func(tx *stm.Tx) error { _, err := box.Put(tx, 1); return err },
		func(tx *stm.Tx) error { _, err := box.Take(tx); return err },
	}
	var model stm.Model
	seen := map[stm.State]bool{"": true}
	for open := []stm.State{""}; len(open) > 0; open = open[1:] {
		for _, body := range bodies {
			if next := model.Run(open[0], body).Next; !seen[next] {
				seen[next], open = true, append(open, next)
			}
		}
		require.Less(t, len(seen), 100)
	}
}
