package hardlink

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
)

// Create is os.Link for a file that the caller has just written in the directory of path. Unlike a
// rename, it fails with fs.ErrExist if path exists.
func Create(written, path string) error {
	return explain(os.Link(written, path), path)
}

func explain(err error, path string) error {
	// Linux answers EPERM for FAT and exFAT. A lack of permission is ruled out, since the caller has made the file.
	unsupported := errors.Is(err, syscall.EPERM) || errors.Is(err, errors.ErrUnsupported)
	if !unsupported {
		return err
	}
	return fmt.Errorf("cannot create %s safely, because the file system of %s has no hard links; "+
		"choose a directory that is not on FAT, exFAT or such a shared folder: %w", filepath.Base(path), filepath.Dir(path), err)
}
