package persist

import (
	"runtime"
	"testing"
	"weak"

	"github.com/stretchr/testify/require"
)

// An edit copies a node once, and from then on changes its copy.
func TestEditChangesItsOwnNodesInPlace(t *testing.T) {
	var trie TrieEdit[int, int]
	var sorted SortedEdit[int, int]
	var seq SeqEdit[uint64]
	for i := range 3 {
		trie.Set(i, i)
		sorted.Set(i, i)
		seq.Append(0)
	}
	trie.Trie()
	sorted.Sorted()
	seq.Seq()
	for name, change := range map[string]func() (place any){
		"Trie": func() any {
			trie.Delete(1)
			trie.Set(1, 1)
			return &trie.trie.root.leaves[0]
		},
		"Sorted": func() any {
			sorted.Delete(1)
			sorted.Set(1, 1)
			return &sorted.sorted.root.entries[0]
		},
		"Seq": func() any {
			seq.Delete(1)
			seq.Set(1, 1)
			return seq.seq.tail
		},
	} {
		require.Same(t, change(), change(), name)
	}
}

func TestSeqEditShowsItsBoundsAndItsLength(t *testing.T) {
	e := denseSeq(9).Edit()
	e.Drop(2)
	e.Delete(4)
	require.Equal(t, []uint64{2, 9, 6}, []uint64{e.Lo(), e.Hi(), uint64(e.Len())})
}

// An edit leaves room in the nodes that it shows.
func TestVersionsDoNotShareTheRoomOfTheirNodes(t *testing.T) {
	roomy := append(make([]int, 0, 4), 1, 3)
	require.Equal(t, []int{1, 2, 3}, inserted(false, roomy, 1, 2))
	require.Equal(t, []int{1, 3}, roomy)
}

func TestDeletedValueIsNotKeptAlive(t *testing.T) {
	value := new([64]byte)
	gone := weak.Make(value)
	seq := Seq[any]{}.Append(nil).Append(value).Delete(1)
	overwritten := Seq[any]{}.Append(nil).Append(value).Cut(1).Set(0, nil)
	var sorted SortedEdit[int, any]
	for i := range nodeMost {
		sorted.Set(i, nil)
	}
	sorted.Set(nodeMost, value) // splits the node
	sorted.Delete(nodeMost)
	runtime.GC()
	require.Nil(t, gone.Value())
	require.Equal(t, []int{1, 1, nodeMost}, []int{seq.Len(), overwritten.Len(), sorted.Len()})
}

func TestSeqEditAppendsWhereItHasCutOffAHole(t *testing.T) {
	var e SeqEdit[uint64]
	for n := range uint64(3) {
		e.Append(n)
	}
	e.Delete(2)
	e.Cut(2)
	e.Append(2)
	requireNumbers(t, []uint64{0, 1, 2}, e.Seq(), "Append")
}
