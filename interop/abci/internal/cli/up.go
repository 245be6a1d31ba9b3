package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/logqueue"
	"github.com/synodkit/synod/registry"
)

const (
	stopGrace = 10 * time.Second
	pollPause = 100 * time.Millisecond
)

func upCommand(protocols catalog.Catalog) *cobra.Command {
	o := initOptions{validators: 4}
	c := &cobra.Command{
		Use: "up [-- FLAGS OF START]", Short: "Run a local network of a Cosmos SDK chain",
		Long: "Run a local network of a Cosmos SDK chain until Ctrl-C. A new directory is first written as by init.",
		RunE: func(c *cobra.Command, startFlags []string) error {
			if o.binary == "" {
				return errors.New("--binary is missing: want the program of a Cosmos SDK chain")
			}
			if len(startFlags) > 0 && c.ArgsLenAtDash() != 0 {
				return fmt.Errorf("argument %q: want only flags of start, after --", startFlags[0])
			}
			c.SetOut(logqueue.For(c.OutOrStdout()))
			logqueue.For(c.ErrOrStderr()) // for the final error
			err := o.createOrResume(c, protocols)
			if err == nil {
				err = registry.Run(c.Context(), func(ctx context.Context, s *registry.Scope) error {
					return o.up(ctx, s, c.OutOrStdout(), startFlags)
				})
			}
			if c.Context().Err() != nil {
				return nil
			}
			return err
		},
	}
	o.addFlags(c, protocols)
	withHome(c, &o.home, "the directory of node0, node1 and so on").Args = cobra.ArbitraryArgs
	return c
}

// storedNodes returns how many nodes the directory has.
func (o initOptions) storedNodes() (count int) {
	for ; ; count++ {
		if _, err := os.Stat(filepath.Join(o.nodeHome(count), settingsFile)); err != nil {
			return count
		}
	}
}

func (o initOptions) createOrResume(c *cobra.Command, protocols catalog.Catalog) error {
	if o.storedNodes() == 0 {
		if o.tooFewForSnowman() && !c.Flags().Changed("validators") {
			o.validators = snowmanValidators
		}
		return o.run(c, protocols)
	}
	s, err := loadSettings(o.nodeHome(0))
	if err != nil {
		return err
	}
	if c.Flags().Changed("consensus") && s.Consensus != o.consensus {
		return fmt.Errorf("--consensus %s: the network in %s runs %s", o.consensus, o.home, s.Consensus)
	}
	_, err = fmt.Fprintf(c.OutOrStdout(), "resuming the %d nodes in %s with their stored settings\n", o.storedNodes(), o.home)
	return err
}

// up fails if a process ends before all nodes commit. Later it goes on without that process.
func (o initOptions) up(ctx context.Context, s *registry.Scope, w io.Writer, startFlags []string) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	var all, starting []*child
	for i := range o.storedNodes() {
		home := o.nodeHome(i)
		stored, err := loadSettings(home)
		if err != nil {
			return err
		}
		app, err := startChild(s, filepath.Join(home, "app.log"), o.binary, "start", "--home", home, "--with-comet=false", "--address", stored.App)
		if err != nil {
			return err
		}
		node, err := startChild(s, filepath.Join(home, "synod.log"), self, append([]string{"start", "--home", home}, startFlags...)...)
		if err != nil {
			return err
		}
		all, starting = append(all, app, node), append(starting, node)
		fmt.Fprintf(w, "%s: process %d writes app.log, and %d writes synod.log\n", home, app.pid, node.pid)
	}
	for len(all) > 0 {
		if err := env.Sleep(ctx, pollPause); err != nil {
			return err
		}
		if i := slices.IndexFunc(all, func(c *child) bool { return c.ended.Load() }); i >= 0 {
			err := fmt.Errorf("process %d has ended; %s says:%s", all[i].pid, all[i].log, lastLines(all[i].output()))
			if len(starting) > 0 {
				return err
			}
			fmt.Fprintln(w, err)
			all = slices.Delete(all, i, i+1)
		} else if len(starting) > 0 {
			if starting = slices.DeleteFunc(starting, (*child).hasCommitted); len(starting) == 0 {
				fmt.Fprintf(w, "the network is up; try: %s status --home %s\n", o.binary, o.nodeHome(0))
			}
		}
	}
	return errors.New("all processes have ended")
}

// child is a process that ends with a scope.
type child struct {
	pid    int
	log    string
	offset int64 // of its first output in the log
	ended  atomic.Bool
}

func startChild(s *registry.Scope, log, program string, args ...string) (*child, error) {
	out, err := os.OpenFile(log, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return nil, err
	}
	defer out.Close()
	c := &child{log: log}
	if c.offset, err = out.Seek(0, io.SeekEnd); err != nil {
		return nil, err
	}
	running, stop := context.WithCancel(context.Background())
	process := exec.CommandContext(running, program, args...)
	process.Stdout, process.Stderr, process.WaitDelay = out, out, stopGrace
	process.Cancel = func() error { return process.Process.Signal(os.Interrupt) }
	var waiting sync.WaitGroup
	_, err = registry.Acquire(s, log, // released in reverse, so a node stops before its application
		func(context.Context) (*exec.Cmd, error) { return process, process.Start() },
		func(context.Context, *exec.Cmd) error { stop(); waiting.Wait(); return nil })
	if err != nil {
		stop()
		return nil, err
	}
	c.pid = process.Process.Pid
	waiting.Go(func() { _ = process.Wait(); c.ended.Store(true) }) // the log has the cause
	return c, nil
}

// output returns the end of what the process has written.
func (c *child) output() []byte {
	f, err := os.Open(c.log)
	if err != nil {
		return nil
	}
	defer f.Close()
	const tailBytes = 16 << 10
	size, _ := f.Seek(0, io.SeekEnd)
	tail, _ := io.ReadAll(io.NewSectionReader(f, max(c.offset, size-tailBytes), tailBytes))
	return tail
}

func (c *child) hasCommitted() bool { return bytes.Contains(c.output(), []byte("msg=committed")) }
