package usage

import (
	"encoding/csv"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/synodkit/synod/internal/textfile"
)

// explainFlag replaces a library's reason for a bad value by what the flag wants.
func explainFlag(_ *cobra.Command, err error) error {
	invalid, ok := errors.AsType[*pflag.InvalidValueError](err)
	if !ok {
		return err
	}
	cause := invalid.Unwrap()
	want := wanted(invalid.GetFlag(), cause)
	if want == "" {
		return err
	}
	return errors.New(strings.TrimSuffix(err.Error(), cause.Error()) + "want " + want)
}

// SetFlag gives a flag a value from a file, and explains a bad one as on the command line.
func SetFlag(flag *pflag.Flag, text string) error {
	err := flag.Value.Set(text)
	if want := wanted(flag, err); want != "" {
		return fmt.Errorf("%.80q: want %s", text, want)
	}
	return err
}

// wanted describes a flag's values if a library has refused one. It returns "" for a flag's own reason, which says more.
func wanted(flag *pflag.Flag, refusal error) string {
	if refusal == nil || !isOfLibrary(refusal) {
		return ""
	}
	return valuesOf(flag.Value.Type())
}

func isOfLibrary(err error) bool {
	switch err.(type) {
	case *strconv.NumError, *csv.ParseError:
		return true
	}
	return strings.HasPrefix(err.Error(), "must be ") // pflag's errors for single values have no type
}

// valuesOf describes the values of a type of package pflag, or returns "" for another type.
func valuesOf(flagType string) string {
	switch flagType {
	case "bool":
		return "true or false"
	case "duration":
		return "a duration of up to 292 years with its unit, such as 500ms, 30s or 48h"
	case "float32", "float64":
		return "a number, such as 0.5"
	case "intSlice":
		return "whole numbers with commas between them"
	case "stringSlice":
		return "values with commas between them, and quotes only around a whole value"
	}
	size, isInteger := strings.CutPrefix(strings.TrimPrefix(flagType, "u"), "int")
	if !isInteger {
		return ""
	}
	bits, err := strconv.Atoi(size)
	if err != nil { // a plain int or uint
		bits = strconv.IntSize
	}
	return textfile.WholeNumber(bits, !strings.HasPrefix(flagType, "u"))
}
