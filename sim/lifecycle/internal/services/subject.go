package services

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/sim/lifecycle/internal/liar"
	"github.com/synodkit/synod/sim/lifecycle/internal/trial"
)

// The rare paths.
const (
	pathTransfer    = "service: a member catches up from a snapshot"
	pathRestart     = "service: a member restarts from its snapshot"
	pathDiskFailure = "service: a member stops because its disk fails"
	pathUncertain   = "service: an uncertain command was applied"
	pathRepeated    = "service: a repeated key gets its first result"
	pathOverloaded  = "service: a command is refused for overload"
	pathNoSpace     = "service: a command is refused for lack of space"
	pathJoined      = "service: a member joins"
	pathRole        = "service: a member changes its role"
	pathRemoved     = "service: a removed member says so"
	pathMissed      = "service: a member learns of a removal that it missed"
	pathReturned    = "service: a deleted replica returns"
	pathPaused      = "service: a member stops following to protect its disk"
	pathDiverged    = "service: a diverged member is named"
	pathRestored    = "service: a backup is restored"
	pathFenced      = "service: a lost quorum is recovered"
	pathDrill       = "service: a backup is tried in place of a member"

	pathHandover   = "service: a stopping leader hands over"
	pathLeadership = "service: leadership is transferred"
	pathOffence    = "service: a double vote is reported"
	pathRules      = "service: newer rules begin"

	pathActivated    = "service: a version is activated"
	pathRollback     = "service: a member is rolled back"
	pathIncompatible = "service: an outdated release is refused"
)

// Vary draws the parameters of a protocol, and names them.
type Vary = func(*rand.Rand, host.Protocol) (host.Protocol, string)

// Subjects returns one subject for each protocol, and with liars a second for each Byzantine one. vary may be nil.
func Subjects(name string, protocols []host.Protocol, vary Vary, releases func(*rand.Rand) []Release, clients Clients, liars bool) (all []trial.Subject, _ error) {
	sample := releases(rand.New(rand.NewPCG(0, 0)))
	if err := checkReleases(sample); err != nil {
		return nil, err
	}
	if len(protocols) == 0 {
		protocols = []host.Protocol{raft.Protocol()}
	}
	canonical := false // a machine that runs under a Byzantine protocol must be
	for _, p := range protocols {
		if p == nil {
			return nil, errors.New("a protocol of the Service is nil")
		}
		protocol, traits := p.Describe()
		canonical = canonical || traits.Byzantine
		if traits.Forks {
			return nil, fmt.Errorf("a Service needs final decisions, and %s has forks", protocol)
		}
		run := func(ctx context.Context, t *trial.Trial, hasLiars bool) error {
			w := &world{Trial: t, protocol: p, traits: traits, clients: clients, hasLiars: hasLiars, releases: releases(t.Rand("releases"))}
			if err := checkReleases(w.releases); err != nil {
				return err
			}
			var parameters string
			if vary != nil {
				if w.protocol, parameters = vary(t.Rand("protocol"), p); w.protocol == nil {
					return fmt.Errorf("the protocol that Vary returns for %s is nil", protocol)
				}
				_, w.traits = w.protocol.Describe()
			}
			w.options = w.drawOptions(t.Rand("options"), canonical)
			w.Parameters = parameters
			return w.run(ctx)
		}
		all = append(all, trial.Subject{
			Name: name + "/" + protocol, Paths: pathsOf(traits, len(sample)),
			Run: func(ctx context.Context, t *trial.Trial) error { return run(ctx, t, false) },
		})
		if liars && traits.Byzantine {
			all = append(all, trial.Subject{
				Name: name + "/liar/" + protocol, Paths: []string{liar.PathChanged, liar.PathMoved, liar.PathReplayed}, TakesTurns: true,
				Run: func(ctx context.Context, t *trial.Trial) error { return run(ctx, t, true) },
			})
		}
	}
	return all, nil
}

func checkReleases(releases []Release) error {
	if len(releases) == 0 {
		return errors.New("a Service needs at least one release")
	}
	for i, r := range releases {
		if r.open == nil {
			return fmt.Errorf("release %d of the Service has no machine: use NewServiceRelease", i)
		}
		if i > 0 && r.version <= releases[i-1].version {
			return fmt.Errorf("the Service has version %d after %d, and versions must rise", r.version, releases[i-1].version)
		}
	}
	return nil
}

func pathsOf(traits host.Traits, releases int) []string {
	paths := []string{
		pathTransfer, pathDiskFailure, pathUncertain, pathRepeated, pathOverloaded, pathNoSpace,
		pathJoined, pathRole, pathRemoved, pathMissed, pathRestored, pathFenced, pathRestart, pathReturned, pathPaused, pathDrill,
	}
	if traits.Log {
		paths = append(paths, pathHandover, pathLeadership)
	}
	if traits.Byzantine {
		paths = append(paths, pathOffence, pathDiverged)
	}
	if traits.Version > 0 {
		paths = append(paths, pathRules)
	}
	if releases > 1 {
		paths = append(paths, pathActivated, pathRollback, pathIncompatible)
	}
	return paths
}
