package golden

import (
	"bytes"
	"compress/gzip"
	"encoding/gob"
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/registry/registrytest"
)

var (
	recordTo = flag.String("record", "", "write this tree's bytes to a directory, in TestRecord")
	readFrom = flag.String("from", "testdata/*", "a pattern for the directories to check")
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

// forEachFile runs a subtest for every recorded file with a suffix.
func forEachFile(t *testing.T, suffix string, test func(t *testing.T, name string, content []byte)) {
	paths, err := filepath.Glob(filepath.Join(*readFrom, "*"+suffix))
	require.NoError(t, err)
	require.NotEmpty(t, paths)
	for _, path := range paths {
		name := strings.TrimSuffix(filepath.Base(path), suffix)
		t.Run(filepath.Base(filepath.Dir(path))+"/"+name, func(t *testing.T) {
			content, err := os.ReadFile(path)
			require.NoError(t, err)
			test(t, name, content)
		})
	}
}

func save(t *testing.T, name string, content []byte) {
	require.NoError(t, os.MkdirAll(*recordTo, 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(*recordTo, name), content, 0o644))
}

func (r *recording) encode(t *testing.T) []byte {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	require.NoError(t, gob.NewEncoder(w).Encode(r))
	require.NoError(t, w.Close())
	return b.Bytes()
}

func decodeRecording(t *testing.T, content []byte) (r *recording) {
	unzipped, err := gzip.NewReader(bytes.NewReader(content))
	require.NoError(t, err)
	require.NoError(t, gob.NewDecoder(unzipped).Decode(&r))
	return r
}
