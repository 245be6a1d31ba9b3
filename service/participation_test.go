package service

import (
	"testing"
	"time"

	"github.com/synodkit/synod/node/health"
)

func TestAnIdleMemberWarnsOfAVoterThatIsDown(t *testing.T) {
	everyShape(t, func(w *world) {
		members := w.cluster()
		w.sleep(15 * time.Second)
		w.Empty(members[0].status().Conditions)
		members[1].crash()
		w.sleep(15 * time.Second)
		s := members[0].status()
		w.Empty(s.Warnings)
		w.Len(s.Conditions, 2)
		w.True(s.Conditions[0].Warning)
		w.Contains(s.Conditions[0].Cause, "the next failure loses the quorum")
		w.Equal(health.Unreachable, s.Conditions[1].Kind)
		w.Contains(s.Conditions[1].Cause, "simnet")
		w.NoError(members[1].start())
		w.sleep(5 * time.Second)
		w.Empty(members[0].status().Conditions)
	})
}
