package main

import (
	"flag"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"
)

func main() {
	var err error
	if len(os.Args) > 1 && os.Args[1] == "checks" {
		err = surveyChecks(os.Args[2:], os.Stdout)
	} else {
		err = plantBugs()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "plant:", err)
		os.Exit(1)
	}
}

func plantBugs() error {
	var e effort
	s := scorer{out: os.Stdout}
	path := flag.String("bugs", "internal/suites/plant/bugs.json", "the file that lists the bugs")
	pattern := flag.String("run", "", "plant only the bugs whose names match this regular expression")
	flag.IntVar(&e.seeds, "seeds", 5, "of each simulation; 0 checks only the models")
	flag.StringVar(&e.network, "network", "", "run only the simulation of this name")
	flag.DurationVar(&e.timeout, "timeout", 10*time.Minute, "after which a bug counts as missed")
	flag.BoolVar(&s.control, "control", true, "first require that the protocol passes without a bug")
	flag.BoolVar(&s.verbose, "v", false, "print whole counterexamples")
	flag.Parse()
	s.try = e.try
	if flag.NArg() > 0 {
		return fmt.Errorf("unexpected argument %q; select bugs with -run", flag.Arg(0))
	}
	bugs, err := selectBugs(*path, *pattern)
	if err != nil {
		return err
	}
	return s.score(bugs)
}

func selectBugs(path, pattern string) ([]bug, error) {
	names, err := regexp.Compile(pattern)
	if err != nil {
		return nil, err
	}
	bugs, err := readJSON[[]bug](path)
	if bugs = slices.DeleteFunc(bugs, func(b bug) bool { return !names.MatchString(b.Name) }); err == nil && len(bugs) == 0 {
		err = fmt.Errorf("no bug in %s matches %q", path, pattern)
	}
	return bugs, err
}

// scorer prints a line for each bug, and the score.
type scorer struct {
	out              io.Writer
	try              func(bug) (outcome, error)
	control, verbose bool
}

func (s scorer) score(bugs []bug) error {
	var found, harmful int
	var unexpected []string
	passed := map[string]bool{}
	for _, b := range bugs {
		if s.control && b.Subject == "" && b.Test == "" && !passed[b.Protocol] {
			if err := s.checkControl(b.Protocol); err != nil {
				return err
			}
			passed[b.Protocol] = true
		}
		fmt.Fprintf(s.out, "%-44s", b.Name)
		o, err := s.try(b)
		if err != nil {
			return err
		}
		result := "MISSED"
		switch {
		case b.Harmless == "" && o.found:
			result, found, harmful = "found", found+1, harmful+1
		case b.Harmless == "":
			unexpected, harmful = append(unexpected, b.Name), harmful+1
		case o.found:
			result, unexpected = "HARMFUL", append(unexpected, b.Name)
		default:
			result, o.report = "harmless", b.Harmless
		}
		s.print(result, o)
	}
	fmt.Fprintf(s.out, "Score: %d of %d harmful bugs found; %d more are listed as harmless.\n", found, harmful, len(bugs)-harmful)
	if len(unexpected) > 0 {
		return fmt.Errorf("unexpected results for %s", strings.Join(unexpected, ", "))
	}
	return nil
}

func (s scorer) checkControl(protocol string) error {
	b := bug{Name: protocol + " without a bug", Protocol: protocol}
	fmt.Fprintf(s.out, "%-44s", b.Name)
	o, err := s.try(b)
	if err != nil {
		return err
	}
	if o.report != "" {
		return fmt.Errorf("%s does not pass: %s", b.Name, o.report)
	}
	s.print("passed", o)
	return nil
}

func (s scorer) print(result string, o outcome) {
	if !s.verbose {
		o.report, _, _ = strings.Cut(o.report, "\n")
	}
	fmt.Fprintf(s.out, " %-8s %5.1f CPU s  %s\n", result, o.cpu.Seconds(), o.report)
}
