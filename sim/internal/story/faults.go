package story

import (
	"strings"

	"github.com/synodkit/synod/sim/record"
)

// The texts of the faults that take something from a node.
const (
	crashes   = "crashes"
	losesNext = "the next message is lost, and the connection breaks"
)

// faultsByStep returns the beginnings and ends of a run's lasting faults.
func faultsByStep(run *record.Run) map[int][]event {
	all := map[int][]event{}
	for _, f := range run.Faults {
		if len(f.Nodes) == 0 {
			continue
		}
		begin := event{kind: fault, from: f.Nodes, text: "is " + f.What}
		end := event{kind: fault, from: f.Nodes, text: "is no longer " + f.What}
		switch sender, isLink := strings.CutPrefix(f.What, "deaf to "); {
		case f.What == "down":
			begin.text = crashes
			end.text, end.restart = "starts again", true
		case isLink:
			begin = event{kind: fault, from: []string{sender}, to: f.Nodes, text: "the link is cut"}
			end = event{kind: fault, from: []string{sender}, to: f.Nodes, text: "the link is restored"}
		}
		all[f.From] = append(all[f.From], begin)
		all[f.To] = append(all[f.To], end)
	}
	return all
}
