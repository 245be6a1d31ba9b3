package process

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/synodkit/synod/internal/durable"
)

// files is where guards keep their generation files.
type files interface {
	read(path string) ([]byte, error)
	replace(path string, content []byte) error // atomically and durably
}

// Generation returns the number in a guard's file on the real file system. The error matches
// [fs.ErrNotExist] if the file is missing.
func Generation(path string) (uint64, error) {
	f, err := readGuardFile(realFiles{}, path)
	return f.generation, err
}

// copySuffix names a second copy of a guard's file, which a backup puts beside the first. While the two
// are equal, the file is known to come from that backup.
const copySuffix = ".backup"

// UsedEra returns the last era in which a guard's file says that its validator has run. known is false if
// there may have been a later one, because the file is missing, unused or from a backup.
func UsedEra(ctx context.Context, path string) (era uint64, known bool, _ error) {
	f, err := readGuardFile(filesOf(ctx), path)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, false, nil
	}
	copied, _ := readGuardFile(filesOf(ctx), path+copySuffix) // zero if there is none
	return f.era, f.generation > 0 && f != copied, err
}

// guardFile is the content of a guard's file. The era has a line of its own, unless it is 0.
type guardFile struct{ generation, era uint64 }

func (f guardFile) encode() []byte {
	text := fmt.Appendln(nil, f.generation)
	if f.era > 0 {
		text = fmt.Appendln(text, "era", f.era)
	}
	return text
}

func readGuardFile(from files, path string) (f guardFile, _ error) {
	text, err := from.read(path)
	if err != nil {
		return f, fmt.Errorf("recovery: %w", err)
	}
	generation, era, hasEra := bytes.Cut(text, []byte("\nera "))
	f.generation, err = parseGeneration(path, generation)
	if err == nil && hasEra {
		f.era, err = parseGeneration(path, era)
	}
	if err != nil {
		return f, fmt.Errorf("%w; delete that damaged file, and then start the node only if its store is the one that it last ran with; "+
			"otherwise recover it as one that has lost its store", err)
	}
	return f, nil
}

func parseGeneration(where string, text []byte) (uint64, error) {
	n, err := strconv.ParseUint(strings.TrimSpace(string(text)), 10, 63)
	if err != nil {
		return 0, fmt.Errorf("recovery: %s holds %.32q, want a generation number", where, text)
	}
	return n, nil
}

// SignedFile returns where an ABCI validator with a guard's file records the last header that it has signed.
func SignedFile(guardFile string) string {
	return filepath.Join(filepath.Dir(guardFile), "signed."+filepath.Base(guardFile))
}

type realFiles struct{}

func (realFiles) read(path string) ([]byte, error) { return os.ReadFile(path) }

func (realFiles) replace(path string, content []byte) error { return durable.Update(path, content) }

// MemoryFiles are the generation files of a simulated machine, by path. They are not safe for
// concurrent use outside a simulation.
type MemoryFiles map[string][]byte

type filesKey struct{}

// Mount returns a context under which guards open their files in m. A simulation can thus call the
// same functions as production, although those take a path.
func (m MemoryFiles) Mount(ctx context.Context) context.Context {
	return context.WithValue(ctx, filesKey{}, m)
}

func filesOf(ctx context.Context) files {
	if m, ok := ctx.Value(filesKey{}).(MemoryFiles); ok {
		return m
	}
	return realFiles{}
}

func (m MemoryFiles) read(path string) ([]byte, error) {
	content, ok := m[path]
	if !ok {
		return nil, fs.ErrNotExist
	}
	return content, nil
}

func (m MemoryFiles) replace(path string, content []byte) error {
	m[path] = content
	return nil
}
