package lifecycle

import (
	"cmp"
	"context"
	"errors"
	"io"
	"math/rand/v2"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/sim/lifecycle/internal/services"
	"github.com/synodkit/synod/sim/lifecycle/internal/trial"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// Service is a state machine of package service, with its releases and its clients. C and R are
// the command and the result of the newest release, which the clients use throughout.
type Service[C, R any] struct {
	// Name begins the names of the subjects, as in "service/raft". The default is "service".
	Name string

	// Protocols get one subject each. Their decisions must be final. The default is Raft.
	Protocols []host.Protocol

	// Vary, if set, returns the protocol of one run: p with parameters that are drawn from r, and a text
	// that names them in the run's history.
	Vary func(r *rand.Rand, p host.Protocol) (host.Protocol, string)

	// Releases returns the programs of one run, in the order of their rising versions. It may draw
	// the application's own options from r. The run starts with one and upgrades to the later ones.
	Releases func(r *rand.Rand) []ServiceRelease

	// Command returns a random command of a client that uses the features of a version. A few are
	// sent before that version is active, and may be rejected. The state should stay small, since it
	// is hashed after each command.
	Command func(r *rand.Rand, version uint64) C

	// LyingMember adds the subjects NAME/liar/PROTOCOL for the Byzantine protocols. In their runs a voter
	// lies in size, round, time and order, and replays what it has heard.
	LyingMember bool
}

// ServiceMachine is a state machine whose state the campaign can compare. Each call of Apply must
// change the state in one transaction.
type ServiceMachine[C, R any] interface {
	service.Machine[C, R]

	// WriteState writes the whole state. Equal states must give equal bytes, in all releases. The
	// bounds on memory and disk take the number of bytes for the size of the state.
	WriteState(tx *stm.Tx, w io.Writer) error
}

// ServiceRelease is one program of a [Service]. See [NewServiceRelease].
type ServiceRelease struct{ release services.Release }

// NewServiceRelease returns the release with a service.Config.Version. Its types may differ from
// those of other releases. open makes the machine at each start of a member; a machine that is
// service.Durable keeps its state in st.
func NewServiceRelease[C, R any](version uint64, open func(ctx context.Context, st store.Store) (ServiceMachine[C, R], error)) ServiceRelease {
	if open == nil {
		return ServiceRelease{}
	}
	return ServiceRelease{services.NewRelease(version, func(ctx context.Context, st store.Store) (services.Machine[C, R], error) {
		return open(ctx, st)
	})}
}

func (s Service[C, R]) subjects() ([]trial.Subject, error) {
	if s.Releases == nil || s.Command == nil {
		return nil, errors.New("a Service needs Releases and Command")
	}
	return services.Subjects(cmp.Or(s.Name, "service"), s.Protocols, s.Vary, unwrapped(s.Releases), services.NewClients[C, R](s.Command), s.LyingMember)
}

func unwrapped(releases func(*rand.Rand) []ServiceRelease) func(*rand.Rand) []services.Release {
	return func(r *rand.Rand) (all []services.Release) {
		for _, each := range releases(r) {
			all = append(all, each.release)
		}
		return all
	}
}
