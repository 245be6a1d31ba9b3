package tendermint

import (
	"context"
	"math"

	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/store"
)

// ForgetUndecided deletes from st the votes, locks and received messages of the open height, and
// returns the last decided height. Use it to seed a validator from a copy of another one's store.
// That is safe only if the validator has signed nothing above that height, or with Config.VoteFrom.
// No replica may be running on st. If it fails, call it again.
func ForgetUndecided(ctx context.Context, st store.Store) (Height, error) {
	h := &host{Replica: &Replica{config: Config{Store: st}}}
	var last tip
	for e, err := range st.Scan([]byte(keyTip), []byte(keyTip+"\x00")) {
		if err == nil {
			last, err = decodeTip(e.Value)
		}
		if err != nil {
			return 0, err
		}
	}
	for e, err := range st.Scan([]byte(keyJournal), journalKey(math.MaxUint64, 0)) {
		if err != nil {
			return 0, err
		}
		h.journal.keys = append(h.journal.keys, e.Key)
	}
	for len(h.journal.keys) > 0 {
		var b store.Batch
		h.journal.clear(&b)
		if err := h.write(ctx, &b, store.Durable); err != nil {
			return 0, err
		}
	}
	return last.height, rule.Table[*Machine]{Name: tableName(last.epoch)}.Forget(ctx, st)
}
