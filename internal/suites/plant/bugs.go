package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// bug is a flaw to put into a protocol, a node or the service.
type bug struct {
	Name     string `json:"name"`
	Protocol string `json:"protocol"` // its package under consensus
	Subject  string `json:"subject"`  // in place of Protocol: the subjects of the life-cycle campaign to run
	Test     string `json:"test"`     // in place of Protocol: a directory and the name of the test in it that must fail
	First    uint64 `json:"first"`    // with Subject: the seed to begin with
	Undoes   string `json:"undoes"`   // the commit whose fix the edits take back
	Harm     string `json:"harm"`
	Harmless string `json:"harmless"` // if set, why there is nothing to find
	Edits    []edit `json:"edits"`
}

type edit struct {
	File string `json:"file"`
	Old  string `json:"old"`
	New  string `json:"new"`
}

// readJSON decodes a file, and refuses unknown fields.
func readJSON[T any](path string) (value T, _ error) {
	raw, err := os.ReadFile(path)
	if err != nil {
		return value, err
	}
	decoder := json.NewDecoder(bytes.NewReader(raw))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&value); err != nil {
		return value, fmt.Errorf("%s: %w", path, err)
	}
	return value, nil
}

// apply returns the edited files, by their paths under root.
func (b bug) apply(root string) (map[string]string, error) {
	files := map[string]string{}
	for _, e := range b.Edits {
		if _, read := files[e.File]; !read {
			raw, err := os.ReadFile(filepath.Join(root, e.File))
			if err != nil {
				return nil, fmt.Errorf("%s: %w", b.Name, err)
			}
			files[e.File] = string(raw)
		}
		if n := strings.Count(files[e.File], e.Old); n != 1 {
			return nil, fmt.Errorf("%s: %s has %q %d times instead of once; adapt the bug to the code", b.Name, e.File, e.Old, n)
		}
		files[e.File] = strings.Replace(files[e.File], e.Old, e.New, 1)
	}
	return files, nil
}
