package cluster

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/synodkit/synod/internal/textfile"
)

const scenarioBytesMax = 1 << 20

// Scenario is a scenario whose steps have not been checked against a network yet.
type Scenario struct {
	// Settings are the entries beside "steps". They have the names and values of flags.
	Settings []Value
	steps    Value
}

// ReadScenario reads a scenario file, which may hold the named settings.
func ReadScenario(path string, settings []string) (*Scenario, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	raw, err := io.ReadAll(io.LimitReader(f, scenarioBytesMax+1))
	if err != nil {
		return nil, err
	}
	if len(raw) > scenarioBytesMax {
		return nil, fmt.Errorf("%s: more than %d bytes", path, scenarioBytesMax)
	}
	return parseScenario(path, raw, settings)
}

func parseScenario(path string, raw []byte, settings []string) (*Scenario, error) {
	root, err := document(raw)
	if err != nil {
		return nil, fmt.Errorf("%s: %s", path, strings.TrimPrefix(err.Error(), "yaml: "))
	}
	top := Value{file: path, Field: "scenario", line: root.Line, node: root}
	entries, err := top.entries(append(slices.Clone(settings), "steps")...)
	if err != nil {
		return nil, err
	}
	f := new(Scenario)
	for _, e := range entries {
		switch {
		case e.Field == "steps":
			f.steps = e
		case e.Text() == "":
			return nil, e.Errorf("want one value")
		default:
			f.Settings = append(f.Settings, e)
		}
	}
	if f.steps.node == nil || f.steps.node.Kind != yaml.SequenceNode || len(f.steps.node.Content) == 0 {
		return nil, cmp.Or(f.steps, top).Errorf("want a list of steps")
	}
	return f, nil
}

func document(raw []byte) (*yaml.Node, error) {
	text, err := textfile.Decode(raw)
	if err != nil {
		return nil, err
	}
	lines := bytes.Split(text, []byte("\n"))
	for i := range lines {
		lines[i] = bytes.TrimRight(lines[i], " \t\r") // YAML refuses a tab on an empty line
	}
	separateComments(lines)
	d := yaml.NewDecoder(bytes.NewReader(bytes.Join(lines, []byte("\n"))))
	var first, second yaml.Node
	if err := d.Decode(&first); errors.Is(err, io.EOF) {
		return nil, errors.New("line 1: the file is empty: want a list of steps")
	} else if err != nil {
		return nil, withLine(syntaxErrorOf(err), lines)
	}
	if err := d.Decode(&second); !errors.Is(err, io.EOF) {
		return nil, cmp.Or(err, fmt.Errorf("line %d: a second document: want one scenario per file", second.Line))
	}
	return first.Content[0], nil
}
