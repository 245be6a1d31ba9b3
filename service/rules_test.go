package service

import (
	"strings"
	"testing"
	"time"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/modsmart"
)

func TestRuleVersions(t *testing.T) {
	simulate(t, 1, modsmart.Protocol(), func(w *world) {
		m := w.cluster()[0]
		w.add(m.Client, 2)
		w.EqualValues(2, m.status().Rules.Running, "a new cluster")
	})
	simulate(t, 1, modsmart.Protocol(), func(w *world) {
		w.config.Rules.Ceiling = new(uint32)
		members := w.cluster()
		for version := range uint32(3) {
			var rules host.VersionConfig // the last switch needs no setting
			if version < 2 {
				rules.Ceiling = &version
			}
			for _, m := range members {
				m.crash()
				m.config.Rules = rules
				w.NoError(m.start())
				w.add(m.Client, 1)
			}
			w.sleep(3 * time.Second)
			w.Equal(version, members[0].status().Rules.Running)
		}
		w.Equal(3*len(members), members[0].read())
		w.ErrorContains((&Config{Rules: host.VersionConfig{Ready: 1}}).validate(), "raft and the ceiling allow 0")
	})
}

func TestFoundersWarnOfAMemberWithOlderRules(t *testing.T) {
	simulate(t, 1, modsmart.Protocol(), func(w *world) {
		members := w.founders()
		members[1].config.Rules.Ceiling = new(uint32(1))
		for _, m := range members {
			w.NoError(m.start())
		}
		w.sleep(5 * time.Second)
		w.Contains(strings.Join(members[0].status().Warnings, "\n"), "--rules-ceiling 1")
	})
}
