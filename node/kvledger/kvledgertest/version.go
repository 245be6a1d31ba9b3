package kvledgertest

import (
	"fmt"
	"path/filepath"
	"reflect"
	"regexp"
	"runtime"
	"strings"

	"github.com/synodkit/synod/node/kvledger"
)

// version holds the fields of an App that are compared with those of the version before.
type version struct {
	number    uint64
	upgradeAt uint64
	migration string // as from nameOf
	rules     uint64
	tables    []table
	previous  kvledger.Release
}

// versionOf uses reflection, since each version has a transaction type of its own.
func versionOf(release kvledger.Release) version {
	app := reflect.Indirect(reflect.ValueOf(release))
	previous, _ := app.FieldByName("Previous").Interface().(kvledger.Release)
	return version{
		number:    app.FieldByName("Version").Uint(),
		upgradeAt: app.FieldByName("UpgradeAt").Uint(),
		migration: nameOf(app.FieldByName("Migrate")),
		rules:     app.FieldByName("Rules").Uint(),
		tables:    tablesOf(app.FieldByName("Tables")),
		previous:  previous,
	}
}

// nameOf returns what a copy of a function's package keeps of its name, or the empty text for nil.
func nameOf(function reflect.Value) string {
	if function.IsNil() {
		return ""
	}
	// The text would not identify a copied migration, since it changes with the copy's imports and types.
	// A new migration with the old name costs only a renaming.
	full := strings.TrimSuffix(runtime.FuncForPC(function.Pointer()).Name(), "[...]")
	name := full[strings.LastIndex(full, ".")+1:]
	if regexp.MustCompile(`^(func)?\d+$`).MatchString(name) { // the number changes with unrelated edits
		return "a function literal"
	}
	return strings.TrimSuffix(name, "-fm")
}

// checkPlace compares the version with its directory, and with the one before that.
func (v version) checkPlace(dir string) error {
	if dir != sibling(dir, v.number) {
		return fmt.Errorf("App.Version is %d, but its directory is %s: the package vN must hold version N", v.number, filepath.Base(dir))
	}
	if v.number == 0 || !exists(sibling(dir, v.number-1)) { // it is the first that the project has
		return nil
	}
	if err := checkFrozen(sibling(dir, v.number-1)); err != nil {
		return err
	}
	if v.previous == nil {
		return fmt.Errorf("App.Previous is missing: set it to the App of v%d", v.number-1)
	}
	return nil
}

// sibling returns the directory of a version, given that of any.
func sibling(dir string, number uint64) string {
	return filepath.Join(filepath.Dir(dir), fmt.Sprint("v", number))
}

// checkFrozen is for a version that has a successor.
func checkFrozen(dir string) error {
	if !exists(recordOf(dir)) {
		return fmt.Errorf("%s has a successor, but is not frozen: freeze it, with the code that the network runs", filepath.Base(dir))
	}
	return nil
}

func (v version) checkNothingKept() error {
	if v.previous == nil {
		return nil
	}
	before := versionOf(v.previous)
	if v.migration != "" && v.migration == before.migration {
		return fmt.Errorf("App.Migrate is %s, as in version %d, and a copied migration would run twice: "+
			"remove it, or give a new one a name of its own", v.migration, before.number)
	}
	if v.upgradeAt != 0 && v.upgradeAt <= before.upgradeAt {
		return fmt.Errorf("App.UpgradeAt is %d, want 0 or more than the %d of version %d", v.upgradeAt, before.upgradeAt, before.number)
	}
	return nil
}
