package chainsel

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/store"
)

// overtaken is a store that calls a function before its next Get.
type overtaken struct {
	store.Store
	next func()
}

func (o *overtaken) Get(key []byte) ([]byte, error) {
	if next := o.next; next != nil {
		o.next = nil
		next()
	}
	return o.Store.Get(key)
}

func TestBlockThatIsRolledBackDuringItsReadIsStillServed(t *testing.T) {
	st, ours := &overtaken{Store: store.NewMemory()}, counted(2)
	s := stepped(t, config(st), ours...)
	st.next = func() { inOneRound(t, s, run(genesis, 3, "fork")...) }
	got, err := s.c.Block(t.Context(), ours[0].Point())
	require.NoError(t, err)
	require.Equal(t, ours[0].Body, got.Body)
}
