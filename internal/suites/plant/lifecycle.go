package main

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
)

const lifecycleCommand = "./examples/lifecycle"

// tryLifecycle runs the life-cycle campaign with a bug until a run fails. That run must then pass
// without the bug.
func (e effort) tryLifecycle(b bug, files map[string]string) (outcome, error) {
	dir, err := os.MkdirTemp("", "plant")
	if err != nil {
		return outcome{}, err
	}
	defer os.RemoveAll(dir)
	binary, err := build(dir, lifecycleCommand, files)
	if err != nil {
		return outcome{}, fmt.Errorf("%s: %w", b.Name, err)
	}
	campaign := exec.Command(binary, "--subject", b.Subject, "--seeds", strconv.Itoa(e.seeds), "--for", e.timeout.String(),
		"--first", strconv.FormatUint(b.First, 10), "--stop", "--shrink", "0", "--parallel", "1")
	out, err := campaign.CombinedOutput()
	if campaign.ProcessState == nil {
		return outcome{}, fmt.Errorf("%s: %w", b.Name, err)
	}
	o := outcome{cpu: campaign.ProcessState.UserTime() + campaign.ProcessState.SystemTime()}
	replay, objection, found := firstFailure(string(out))
	if !found && err != nil {
		return o, fmt.Errorf("%s: %w\n%s", b.Name, err, out)
	}
	if !found {
		return o, nil
	}
	if binary, err = build(dir, lifecycleCommand, nil); err == nil {
		out, err = exec.Command(binary, strings.Fields(replay)...).CombinedOutput()
	}
	if err != nil {
		return o, fmt.Errorf("%s: %s also fails without the bug: %w\n%s", b.Name, replay, err, out)
	}
	o.found, o.report = true, replay+": "+objection
	return o, nil
}

// firstFailure returns the arguments that replay the first failed run in a campaign's output, and its error.
func firstFailure(out string) (replay, objection string, found bool) {
	m := regexp.MustCompile(`(?s)\nError: (.*?)\nReplay it with:\n[^\n]*? (--subject [^\n]*)`).FindStringSubmatch(out)
	if m == nil {
		return "", "", false
	}
	return m[2], m[1], true
}
