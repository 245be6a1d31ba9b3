package pebble

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// The marker file says that a directory is a store of ours, of which version, and in which state.
//
// Version 2 differs from version 1, which v0.9.0 was the last release to write, only in the names of the
// logs and in the file SYNOD.end. Earlier releases do not see those logs. The version makes them refuse
// the store as a later one, where they would otherwise call it corrupt, or open it without its newest writes.
const (
	markerName     = "SYNOD"
	markerPrefix   = "synod store "
	markerCreating = markerPrefix + "2 creating\n" // nothing was ever reported as written
	markerOpen     = markerPrefix + "2 open\n"     // in use, or left by a crash
	markerClosed   = markerPrefix + "2 closed "    // and the seal
	markerBytesMax = 128
	lockName       = "LOCK"
)

// readMarker is the marker's content as of version 2, "" if the directory is empty. ErrForeign if it holds files but no marker.
func readMarker(disk vfs.FS, dir string) (string, error) {
	names, err := disk.List(dir)
	if err != nil {
		return "", fmt.Errorf("pebble: open %s: %w", dir, err)
	}
	if !slices.Contains(names, markerName) {
		if slices.ContainsFunc(names, isFormatMarker) { // a store that has lost the marker, or one of another program
			return "", fmt.Errorf("%w, or %w", ErrForeign, corrupt(dir, errors.New("the file "+markerName+" is missing")))
		}
		for _, name := range names {
			if name != lockName && name != markerName+".tmp" && !isSystemFile(name) {
				return "", fmt.Errorf("%w: %s: %s", ErrForeign, dir, name)
			}
		}
		return "", nil
	}
	m, err := readFile(disk, disk.PathJoin(dir, markerName), markerBytesMax)
	if err != nil {
		return "", fmt.Errorf("pebble: open %s: %w", dir, err)
	}
	switch current := strings.Replace(m, markerPrefix+"1 ", markerPrefix+"2 ", 1); {
	case current == markerCreating || current == markerOpen || strings.HasPrefix(current, markerClosed):
		return current, nil
	case namesOtherVersion(m):
		return "", fmt.Errorf("%w: %s: marker %q", ErrVersion, dir, m)
	default:
		return "", corrupt(dir, fmt.Errorf("marker %q", m))
	}
}

func isFormatMarker(name string) bool { return strings.HasPrefix(name, "marker.format-version.") }

// namesOtherVersion tells the marker of another version from a damaged one of this version.
func namesOtherVersion(marker string) bool {
	var version uint
	_, err := fmt.Sscanf(marker, markerPrefix+"%d", &version)
	return err == nil && version != 1 && version != 2
}

// sealed is the marker of a closed store: a hash over the named files, without the content of tables, whose blocks have
// checksums that hold. Those of pebble's manifest and log do not tell damage near the end from a crash.
func sealed(disk vfs.FS, dir string, names []string) (string, error) {
	h := sha256.New()
	for _, name := range names {
		path := disk.PathJoin(dir, name)
		info, err := disk.Stat(path)
		if err != nil {
			return "", err
		}
		fmt.Fprintf(h, "%d %s %d\n", len(name), name, info.Size())
		if isTable(name) {
			continue
		}
		f, err := disk.Open(path)
		if err != nil {
			return "", err
		}
		_, err = io.Copy(h, f)
		if err = errors.Join(err, f.Close()); err != nil {
			return "", err
		}
	}
	return fmt.Sprintf("%s%x\n", markerClosed, h.Sum(nil)), nil
}

// checkSeal compares pebble's files with the marker of a closed store. Earlier releases also sealed
// the unrelated files that were there at Close, so on a mismatch those are tried too: all of them,
// and every subset of a few.
func checkSeal(disk vfs.FS, dir, marker string) error {
	engine, err := engineFiles(disk, dir)
	if err != nil {
		return err
	}
	if now, err := sealed(disk, dir, engine); err != nil || now == marker {
		return err
	}
	others, err := disk.List(dir)
	if err != nil {
		return err
	}
	others = slices.DeleteFunc(others, func(name string) bool {
		if isEngineFile(name) || isOwnFile(name) && !strings.HasPrefix(name, logListName) {
			return true
		}
		info, err := disk.Stat(disk.PathJoin(dir, name))
		return err != nil || !info.Mode().IsRegular()
	})
	for omitted := range 1 << min(len(others), 4) {
		names := slices.Clone(engine)
		for i, name := range others {
			if omitted>>i&1 == 0 {
				names = append(names, name)
			}
		}
		slices.Sort(names)
		if now, err := sealed(disk, dir, names); err != nil || now == marker {
			return err
		}
	}
	return errors.New("the files are not those of its last Close; " +
		"if they were copied over others, copy the stopped original into an empty directory instead")
}

func isTable(name string) bool { return strings.HasSuffix(name, ".sst") }

func syncFile(disk vfs.FS, path string) error {
	f, err := disk.OpenReadWrite(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// writeMarker replaces the marker durably.
func writeMarker(disk vfs.FS, dir, text string) error {
	return replaceFile(disk, dir, markerName, text)
}

// replaceFile replaces a file atomically and durably.
func replaceFile(disk vfs.FS, dir, base, text string) error {
	tmp, name := disk.PathJoin(dir, base+".tmp"), disk.PathJoin(dir, base)
	f, err := disk.Create(tmp, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	_, err = f.Write([]byte(text))
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return err
	}
	if err := disk.Rename(tmp, name); err != nil {
		return err
	}
	return syncDir(disk, dir)
}

func syncDir(disk vfs.FS, dir string) error {
	d, err := disk.OpenDir(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// removeUnfinished clears what a creation that did not finish has left. It knows pebble's names and leaves others alone.
func removeUnfinished(disk vfs.FS, dir string) error {
	names, err := engineFiles(disk, dir)
	if err != nil {
		return err
	}
	for _, name := range names {
		if err := disk.Remove(disk.PathJoin(dir, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}
