package secretfile

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"runtime"

	"github.com/synodkit/synod/internal/textfile"
)

const bytesMax = 2048

// Read returns a file's text without outer space, in whatever encoding an editor has saved it. It refuses
// a file that others may read. Mode 0440 passes, because that is how Kubernetes mounts a Secret for a
// process that is not root.
func Read(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return "", err
	}
	switch mode := info.Mode().Perm(); {
	case !info.Mode().IsRegular():
		return "", fmt.Errorf("%s: not a file", path)
	case info.Size() > bytesMax:
		return "", fmt.Errorf("%s: %d bytes, at most %d", path, info.Size(), bytesMax)
	case mode&0o077 != 0 && mode != 0o440 && runtime.GOOS != "windows":
		return "", fmt.Errorf("%s: others may read it (mode %#o): want 0600", path, mode)
	}
	raw, err := io.ReadAll(io.LimitReader(f, bytesMax))
	if err != nil {
		return "", err
	}
	text, err := textfile.Decode(raw)
	if err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	return string(bytes.TrimSpace(text)), nil
}
