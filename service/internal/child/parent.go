package child

import (
	"bufio"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"strings"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
)

const (
	lifetimeMax    = 2 * time.Minute
	outputBytesMax = 16 << 10
)

// ErrNoTracing means that Config.KillAtWrite does not work on this system.
var ErrNoTracing = errors.New("system calls cannot be traced")

// Config describes a child.
type Config struct {
	Test    string // the full name of the test or subtest
	Job     string // not empty
	TempDir string // for the child's temporary files, which it cannot remove itself

	// KillAtWrite, if positive, kills the child just before that write after Begin, counting from 1.
	KillAtWrite int
}

// Run runs a child until it is dead, and reports whether it has reached Finish. It returns an error with the
// child's output if that has ended for another reason than a planned kill.
func Run(ctx context.Context, c Config) (finished bool, err error) {
	ctx, cancel := env.WithTimeout(ctx, lifetimeMax+10*time.Second) // the child's own timeout prints its stacks
	defer cancel()
	out := &output{ready: make(chan bool, 1)}
	killed := false
	err = registry.Run(ctx, func(ctx context.Context, s *registry.Scope) (err error) {
		killed, err = c.supervise(ctx, s, out)
		return err
	})
	if err == nil && !killed && !out.finished && !out.dying {
		err = fmt.Errorf("the child process that repeats %s ended before it was to be killed; its output is:\n%s", c.Test, out.tail)
	}
	return out.finished, err
}

// supervise reports whether it has killed the child at a write.
func (c Config) supervise(ctx context.Context, s *registry.Scope, out *output) (bool, error) {
	runtime.LockOSThread() // Linux ties tracing and the parent-death signal to a thread
	defer runtime.UnlockOSThread()
	cmd, err := c.command(ctx)
	if err != nil {
		return false, err
	}
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return false, err
	}
	stdout, childsEnd, err := os.Pipe()
	if err != nil {
		return false, err
	}
	cmd.Stdout = childsEnd
	cmd.Stderr = childsEnd
	err = cmd.Start()
	_ = childsEnd.Close()
	if err != nil {
		return false, errors.Join(err, stdout.Close())
	}
	env.AfterFunc(ctx, func() { _ = stdout.Close() }) // ends the read, and also serves if the task is refused
	s.Go("output", func(context.Context) error {
		out.read(stdout)
		return stdout.Close()
	})
	defer func() {
		_ = cmd.Wait() // the output tells how it has ended
		_ = killGroup(cmd.Process)
	}()
	defer stdin.Close() // ends a child that still waits in Begin
	select {
	case ready := <-out.ready:
		if !ready {
			return false, nil
		}
	case <-ctx.Done():
		return false, ctx.Err()
	}
	begin := func() { _, _ = stdin.Write([]byte{1}) } // it fails only if the child is dead
	if c.KillAtWrite > 0 {
		return killAtWrite(cmd.Process, c.KillAtWrite, begin)
	}
	begin()
	return false, nil
}

func (c Config) command(ctx context.Context) (*exec.Cmd, error) {
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	pattern := "^" + strings.ReplaceAll(regexp.QuoteMeta(c.Test), "/", "$/^") + "$"
	args := []string{"-test.run=" + pattern, "-test.timeout=" + lifetimeMax.String()}
	flag.Visit(func(f *flag.Flag) {
		if f.Name == "test.short" || !strings.HasPrefix(f.Name, "test.") {
			args = append(args, "-"+f.Name+"="+f.Value.String())
		}
	})
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir = startDir
	cmd.Env = append(cmd.Environ(), jobVariable+"="+c.Job, "TMPDIR="+c.TempDir, "GOTMPDIR="+c.TempDir, "TMP="+c.TempDir)
	cmd.SysProcAttr = attributes()
	return cmd, nil
}

// output is what a child has printed.
type output struct {
	ready           chan bool // gets true at Begin, and is closed at the end
	finished, dying bool
	tail            []byte
}

func (o *output) read(from io.Reader) {
	defer close(o.ready)
	for r := bufio.NewReader(from); ; {
		line, _, err := r.ReadLine()
		if err != nil {
			return
		}
		switch string(line) {
		case readyLine:
			o.ready <- true
		case finishedLine:
			o.finished = true
		case dyingLine:
			o.dying = true
		default:
			o.tail = fmt.Appendf(o.tail, "%s\n", line)
			o.tail = o.tail[max(len(o.tail)-outputBytesMax, 0):]
		}
	}
}
