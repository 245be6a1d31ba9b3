package usage

import (
	"encoding/csv"
	"errors"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/synodkit/synod/internal/textfile"
)

// explainFlag replaces the standard library's reason for a bad value by what the flag wants.
func explainFlag(_ *cobra.Command, err error) error {
	invalid, ok := errors.AsType[*pflag.InvalidValueError](err)
	if !ok {
		return err
	}
	cause := invalid.Unwrap()
	want := valuesOf(invalid.GetFlag().Value.Type())
	if want == "" || !isOfLibrary(cause) { // a flag's own reason says more
		return err
	}
	return errors.New(strings.TrimSuffix(err.Error(), cause.Error()) + "want " + want)
}

func isOfLibrary(err error) bool {
	switch err.(type) {
	case *strconv.NumError, *csv.ParseError:
		return true
	}
	return strings.HasPrefix(err.Error(), "time: ") // the errors of durations have no exported type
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
	if err != nil { // pflag reads a plain int with 64 bits
		bits = 64
	}
	return textfile.WholeNumber(bits, !strings.HasPrefix(flagType, "u"))
}
