package durable

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// TempPrefix begins the names of the temporary files of [Create], [Replace] and [Stream].
const TempPrefix = ".new-"

// Create writes a new file. If path exists, it stays as it is, and the error matches [fs.ErrExist].
// The file system must have hard links.
func Create(path string, content []byte, mode fs.FileMode) error {
	return throughTemp(path, mode, writing(content), link, requireSync)
}

// Replace writes a file, whether or not it exists. Of several concurrent calls, one wins.
func Replace(path string, content []byte, mode fs.FileMode) error {
	return throughTemp(path, mode, writing(content), os.Rename, requireSync)
}

// Stream is Replace for content that write produces. If write fails, nothing is replaced.
// It syncs the directory as [SyncDir] does, since a backup or an export may go to any file system.
func Stream(path string, mode fs.FileMode, write func(*os.File) error) error {
	return throughTemp(path, mode, write, os.Rename, SyncDir)
}

// Update is Replace for a file that a single writer replaces all the time. Its temporary file has a fixed
// name, so that those of crashes do not pile up. The file's mode follows the umask.
func Update(path string, content []byte) error {
	f, err := os.Create(path + ".tmp")
	if err != nil {
		return err
	}
	return finish(f, path, writing(content), os.Rename, requireSync)
}

func writing(content []byte) func(*os.File) error {
	return func(f *os.File) error {
		_, err := f.Write(content)
		return err
	}
}

func throughTemp(path string, mode fs.FileMode, write func(*os.File) error, name func(temp, path string) error, sync func(dir string) error) error {
	f, err := os.CreateTemp(filepath.Dir(path), TempPrefix+"*")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	return finish(f, path, func(f *os.File) error {
		if err := write(f); err != nil || mode == 0o600 { // it has that mode already, and FAT refuses to change one
			return err
		}
		return f.Chmod(mode)
	}, name, sync)
}

// finish writes and closes a temporary file, and gives it its name.
func finish(f *os.File, path string, write func(*os.File) error, name func(temp, path string) error, sync func(dir string) error) error {
	err := write(f)
	if err == nil {
		err = f.Sync()
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	if err := name(f.Name(), path); err != nil {
		return err
	}
	return sync(filepath.Dir(path))
}

// link names a file without replacing another, which a rename would do.
func link(temp, path string) error { return explainLink(os.Link(temp, path), path) }

func explainLink(err error, path string) error {
	switch {
	case errors.Is(err, fs.ErrExist):
		return &fs.PathError{Op: "create", Path: path, Err: fs.ErrExist}
	// Linux answers EPERM for FAT and exFAT. A lack of permission is ruled out, since we have made the file.
	case errors.Is(err, syscall.EPERM), errors.Is(err, errors.ErrUnsupported):
		return fmt.Errorf("cannot create %s safely, because the file system of %s has no hard links; "+
			"choose a directory that is not on FAT, exFAT or such a shared folder: %w", filepath.Base(path), filepath.Dir(path), err)
	}
	return err
}
