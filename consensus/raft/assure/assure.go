package assure

import (
	"context"
	"io"

	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/consensus/rule/explore"
)

// Suite returns all checks of Raft: those of any log on the host, and the ones of this package.
func Suite() assure.Suite {
	s := assure.Suite{Protocol: raft.Protocol(), Rules: checkRules, MoreLatencies: latencies(), MoreNetworks: assure.Simulations{}}
	for name, run := range networks() {
		s.MoreNetworks["fixed members: "+name] = run
	}
	return s
}

func checkRules(ctx context.Context, w io.Writer, o host.CheckOptions) error {
	if o.Drop == "" {
		if err := assure.WalkRounds(ctx, w, roundSpec(), o); err != nil {
			return err
		}
	}
	a := known()
	a.Seeds = o.Seeds
	a.SkipListed = !o.Long
	return a.Run(ctx, w, o.Drop)
}

// roundSpec puts all rules on the model of the host, which checks logs and reads from outside.
func roundSpec() host.Spec[*raft.Server] {
	return host.Spec[*raft.Server]{Protocol: raft.Protocol(), Models: []host.Model[*raft.Server]{
		{Name: "three servers, reads, transfers, snapshots and crashes", Members: 3, Crashes: 6, Steps: 40_000,
			Commands: 10, Reads: 60, Transfers: 6, Compactions: 2},
		{Name: "four servers that change the voters", Members: 4, Joiners: 1, Crashes: 4, Steps: 20_000,
			Commands: 6, Reads: 30, Changes: 4, Compactions: 2},
	}}
}

func known() explore.Assurance[*raft.Server] {
	a := explore.Assurance[*raft.Server]{Name: "raft", Listed: listed(), Steps: 30_000}
	for _, w := range worlds() {
		a.Worlds = append(a.Worlds, explore.Named[*raft.Server]{Name: w.name, World: raft.World(w.Bounds)})
	}
	for _, w := range forgotten() {
		a.Forgotten = append(a.Forgotten, explore.Named[*raft.Server]{Name: w.name, World: raft.World(w.Bounds)})
	}
	for _, w := range deep() {
		a.Deep = append(a.Deep, explore.Named[*raft.Server]{Name: w.name, World: raft.World(w.Bounds)})
	}
	return a
}

type named struct {
	name string
	raft.Bounds
}

// worlds are three servers each, with a phase or two of the protocol beside elections and replication.
func worlds() []named {
	return []named{
		{"one term, one leader, a command", raft.Bounds{Servers: 3, Terms: 1, Entries: 2, Stand: "0@0"}},
		{"two terms, three elections", raft.Bounds{Servers: 3, Terms: 2, Entries: 1, Stand: "0@0 1@0 1@1"}},
		{"logs in conflict", raft.Bounds{Servers: 2, Terms: 4, Entries: 3, Stand: "1@2 0@3", Begin: []string{"1", "2"}, Phases: "§3.5 conflict,§3.5 go back"}},
		{"the question before an election", raft.Bounds{Servers: 2, Terms: 1, Entries: 1, Stand: "none", Phases: "§9.6,§3.4 stand"}},
		{"the question before an election, asked by who is behind", raft.Bounds{Servers: 2, Terms: 2, Entries: 3, Stand: "none", Begin: []string{"1", "11"}, Phases: "§9.6,§3.4 stand,§3.5 conflict,§3.5 go back"}},
		{"reads", raft.Bounds{Servers: 2, Terms: 1, Entries: 1, Stand: "0@0", Phases: "§6.4 "}},
		{"snapshots", raft.Bounds{Servers: 2, Terms: 1, Entries: 3, Stand: "0@0", Phases: "§5,§3.5 apply"}},
		{"snapshots and a crash", raft.Bounds{Servers: 2, Terms: 1, Entries: 2, Stand: "0@0", Phases: "§5,§3.5 apply,§3.8", Crashes: 1}},
		{"batches of messages, and timers", raft.Bounds{Servers: 2, Terms: 1, Entries: 3, Stand: "0@0", Exact: true}},
		{"hand-over", raft.Bounds{Servers: 3, Terms: 2, Entries: 1, Stand: "0@0", Phases: "§3.10 "}},
		{"members change", raft.Bounds{Servers: 3, Terms: 2, Entries: 4, Stand: "0@0 1@1", Members: 0b011, Change: 0b101, Phases: "§4", Once: true}},
		{"all but one leave", raft.Bounds{Servers: 3, Terms: 2, Entries: 5, Stand: "0@0 1@1", Change: 0b001, Phases: "§4", Once: true, States: 60_000}},
		{"a crash that loses what is not synced", raft.Bounds{Servers: 3, Terms: 1, Entries: 1, Stand: "0@0", Unsynced: true, Crashes: 1}},
		{"figure 8: two leaders in turn, with logs of older terms", raft.Bounds{Servers: 3, Terms: 4, Entries: 2, Stand: "0@2 1@3",
			Begin: []string{"1", "2", ""}, Phases: "§3.5 conflict,§3.5 go back", Once: true, States: 30_000}},
		{"reads, while another leads", raft.Bounds{Servers: 3, Terms: 2, Entries: 2, Stand: "0@0 1@1", Phases: "§6.4 ", Once: true, States: 30_000}},
	}
}

// deep worlds are walked.
func deep() []named {
	return []named{
		{"three servers that campaign at any time", raft.Bounds{Servers: 3, Terms: 6, Entries: 6, Phases: "§3.5 ,§6.4 ,§5,§3.8", Exact: true, Crashes: 2}},
		{"all rules, three servers, crashes that lose what is not synced", raft.Bounds{Servers: 3, Terms: 100, Entries: 100, Whole: true, Crashes: 3, Unsynced: true}},
		{"all rules, any members among three servers", raft.Bounds{Servers: 3, Terms: 100, Entries: 100, Whole: true, Change: 0b111, Crashes: 3, Unsynced: true, Once: true}},
		{"all rules, any members among five servers", raft.Bounds{Servers: 5, Terms: 100, Entries: 100, Whole: true, Members: 0b00111, Change: 0b11111, Crashes: 2}},
	}
}

// forgotten are durable Vars, and a world in which forgetting one in a crash shows.
func forgotten() []named {
	return []named{
		{"votedFor forgotten in a crash", raft.Bounds{Servers: 3, Terms: 1, Entries: 1, Stand: "0@0 1@0", Crashes: 1, Forget: "votedFor"}},
		{"currentTerm forgotten in a crash", raft.Bounds{Servers: 3, Terms: 2, Entries: 1, Stand: "0@0 1@0", Crashes: 1, Forget: "currentTerm"}},
		{"snapshot forgotten in a crash", raft.Bounds{Servers: 2, Terms: 1, Entries: 3, Stand: "0@0", Phases: "§5,§3.5 apply,§3.8", Crashes: 1, Forget: "snapshot"}},
		{"configs forgotten in a crash", raft.Bounds{Servers: 3, Terms: 2, Entries: 4, Stand: "0@0 0@1 1@1", Members: 0b001, Change: 0b111, Phases: "§4", Crashes: 1, Once: true, Forget: "configs"}},
	}
}
