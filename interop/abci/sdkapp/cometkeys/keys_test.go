package cometkeys

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/cometbft/cometbft/config"
	"github.com/cometbft/cometbft/types"
)

// leaves returns the values in a struct as text, by the dotted names in a tag.
func leaves(v reflect.Value, tag string) map[string]string {
	all := map[string]string{}
	for i := range v.NumField() {
		field := v.Type().Field(i)
		name := cmp.Or(field.Tag.Get(tag), strings.ToLower(field.Name))
		switch value := reflect.Indirect(v.Field(i)); {
		case !field.IsExported():
		case value.Kind() == reflect.Struct:
			for inner, text := range leaves(value, tag) {
				all[strings.TrimPrefix(name+"."+inner, ",squash.")] = text
			}
		default:
			all[name] = strings.Trim(fmt.Sprint(value), "[]")
		}
	}
	return all
}

func TestEveryKeyIsClassified(t *testing.T) {
	table, err := os.ReadFile("../../internal/cli/comet_keys.txt")
	if err != nil {
		t.Fatal(err)
	}
	c := config.DefaultConfig()
	c.Moniker = "" // these two have no fixed default
	c.Version = ""
	left := leaves(reflect.ValueOf(*c), "mapstructure")
	for _, line := range strings.Split(string(table), "\n") {
		if line == "" || line[0] == '#' {
			continue
		}
		cells := strings.Split(line, "|")
		name := strings.TrimSpace(cells[0])
		if want, known := left[name]; !known || strings.TrimSpace(cells[2]) != want {
			t.Errorf("%s: CometBFT's default is %q (known: %v)", line, want, known)
		}
		delete(left, name)
	}
	if len(left) > 0 {
		t.Errorf("not classified: %v", left)
	}
}

// The adapter's TestEveryParameterAppliesOrWarns covers these.
func TestEveryParameterIsKnown(t *testing.T) {
	want := strings.Fields(`abci.vote_extensions_enable_height block.max_bytes block.max_gas
		evidence.max_age_duration evidence.max_age_num_blocks evidence.max_bytes validator.pub_key_types version.app`)
	if got := slices.Sorted(maps.Keys(leaves(reflect.ValueOf(types.ConsensusParams{}), "json"))); !slices.Equal(got, want) {
		t.Errorf("the parameters are %v, want %v", got, want)
	}
}
