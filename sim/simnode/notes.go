package simnode

import (
	"fmt"
	"time"

	"github.com/synodkit/synod/internal/show"
)

// noteClock tells the run's record how the node's clock is wrong.
func (n *Node) noteClock(format string, args ...any) {
	if n.world.Recording() {
		n.world.Note(show.Clock + n.name + ": " + fmt.Sprintf(format, args...))
	}
}

// offset is the distance of a clock from virtual time, for people.
type offset time.Duration

func (o offset) String() string {
	if o < 0 {
		return fmt.Sprint(-time.Duration(o), " behind")
	}
	return fmt.Sprint(time.Duration(o), " ahead")
}
