package child

import (
	"fmt"
	"io"
	"os"
)

const jobVariable = "SYNOD_SERVICETEST_JOB"

// The child reports to its parent with these lines, among whatever else the test prints.
const (
	readyLine    = "synod child: ready"
	finishedLine = "synod child: finished"
	dyingLine    = "synod child: dying"
)

// A test may change its directory or replace os.Stdout before it comes to this package.
var (
	startDir    = workingDir()
	startOutput = os.Stdout
)

func workingDir() string {
	dir, _ := os.Getwd() // without it, a child starts in the current directory
	return dir
}

// Job returns Config.Job in a child, and "" in any other process.
func Job() string { return os.Getenv(jobVariable) }

// Begin returns once the parent watches this process.
func Begin() {
	report(readyLine)
	if _, err := io.ReadFull(os.Stdin, make([]byte, 1)); err != nil { // the parent has died
		Die()
	}
}

// Finish reports that the work is complete, and kills this process.
func Finish() { dieAfter(finishedLine) }

// Die kills this process in the middle of its work.
func Die() { dieAfter(dyingLine) }

func report(line string) { fmt.Fprintf(startOutput, "\n%s\n", line) }

func dieAfter(line string) {
	report(line)
	self, err := os.FindProcess(os.Getpid())
	if err == nil {
		err = self.Kill()
	}
	if err != nil {
		panic(err)
	}
	select {} // the signal is on its way
}
