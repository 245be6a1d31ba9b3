package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func run(args ...string) (status int, stdout, stderr string) {
	var out, err bytes.Buffer
	status = execute(context.Background(), args, &out, &err)
	return status, out.String(), err.String()
}

func TestDropNamesTheConjunct(t *testing.T) {
	status, _, stderr := run("--family", "tendermint", "--drop", "L36 polka/2f+1 PREVOTE(h,r,v)")
	require.Equal(t, 1, status)
	require.Contains(t, stderr, "L36 polka/2f+1 PREVOTE(h,r,v)")
	require.Contains(t, stderr, "a polka")
}

func TestRefusals(t *testing.T) {
	for _, args := range [][]string{{"--family", "paxos"}, {"--drop", "nothing"}, {"--what"}, {"extra"}, {"--seeds", "-1"}} {
		status, stdout, stderr := run(args...)
		require.Equal(t, 1, status, args)
		require.Empty(t, stdout)
		require.NotEmpty(t, stderr)
	}
}

func TestSimulate(t *testing.T) {
	fails := errors.New("it fails")
	runs := map[string]func(uint64) *sim.Report{
		"a": func(seed uint64) *sim.Report {
			return sim.Run(seed, func(ctx context.Context) error { _ = env.Fault(ctx, "fault"); return nil }, sim.Fail("fault", fails, 1))
		},
		"b": func(seed uint64) *sim.Report {
			return sim.Run(seed, func(context.Context) error {
				if seed == 2 {
					return fails
				}
				return nil
			})
		},
	}
	var out bytes.Buffer
	require.NoError(t, simulate(t.Context(), &out, runs, 2))
	require.Equal(t, "  a                         fault 2\n  b\n", out.String())
	err := simulate(t.Context(), &out, runs, 3)
	require.ErrorIs(t, err, fails)
	require.ErrorContains(t, err, "b: seed 2")
}

// Whatever is not redundant is missed when it is dropped: one conjunct of each family, with -long every one.
func TestDrop(t *testing.T) {
	for family, name := range map[string]string{"tendermint": "L36 polka/2f+1 PREVOTE(h,r,v)", "raft": "§3.4 vote/its log is as up to date"} {
		for name, missed := range verdicts(t, family, name) {
			status, _, stderr := run("--family", family, "--drop", name)
			require.Equal(t, missed, status == 1, name)
			require.Equal(t, missed, strings.Contains(stderr, name), name)
		}
	}
}

// verdicts are the conjuncts of a family, and whether they are missed: all that a whole run prints, which takes minutes, or one that is.
func verdicts(t *testing.T, family, one string) map[string]bool {
	if !long.On() {
		return map[string]bool{one: true}
	}
	line := regexp.MustCompile(`(?m)^(\S.*?)  +(.*\S) +(killed|lemma|ALIVE|redundant)( |$)`)
	status, stdout, stderr := run("--family", family)
	require.Zero(t, status, stderr)
	all := map[string]bool{}
	for _, v := range line.FindAllStringSubmatch(stdout, -1) {
		all[v[1]+"/"+v[2]] = v[3] != "redundant"
	}
	require.Contains(t, stdout, fmt.Sprintf("\n%d conjuncts: ", len(all)))
	require.True(t, all[one], one)
	return all
}
