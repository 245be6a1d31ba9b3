package abci

import (
	"context"
	"fmt"
	"strings"

	"github.com/synodkit/synod/node/health"
)

const authorityKind health.Kind = "ignored_authority"

// checkAuthority returns a warning if the application does not get the authority of the genesis.
func (m *monitor) checkAuthority() health.Condition {
	if m.genesis.IgnoredAuthority == "" {
		return health.Condition{}
	}
	return health.Condition{
		Kind: authorityKind, Warning: true,
		Cause: fmt.Sprintf("the genesis sets the authority %.300q, but the stored chain began without it", m.genesis.IgnoredAuthority),
		Remedy: "delete it from every copy of the genesis, or a node with a new store will be on another chain; " +
			"set the authority by a change of parameters",
	}
}

const paramsKind health.Kind = "consensus_params"

// watchParams keeps a warning while the node does not honour a consensus parameter. It also reports an
// unsafe timeout.
func (m *monitor) watchParams(ctx context.Context) error {
	if unknown := m.genesis.UnknownParams; len(unknown) > 0 {
		m.config.Report(fmt.Errorf("abci: ignoring consensus parameters of the genesis: %s", strings.Join(unknown, ", ")))
	}
	if err := m.config.checkTimeout(); err != nil {
		m.config.Report(err)
	}
	m.publish(ctx, authorityKind, m.checkAuthority())
	for {
		s := m.view.Load(ctx)
		var c health.Condition
		if warnings := s.ParamWarnings(); len(warnings) > 0 {
			c = health.Condition{Kind: paramsKind, Warning: true, Cause: strings.Join(warnings, "; "), Remedy: "change the parameters, or switch an older chain with --rules"}
		}
		m.publish(ctx, paramsKind, c)
		if _, err := m.view.HeightAbove(ctx, s.Height); err != nil {
			return err
		}
	}
}
