package cli

import (
	_ "embed"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/pelletier/go-toml/v2"

	"github.com/synodkit/synod/internal/textfile"
)

//go:embed comet_keys.txt
var cometKeyTable string

//go:embed comet_keys_later.txt
var laterKeyTable string

// cometKey is a row of comet_keys.txt.
type cometKey struct {
	treatment    string
	protects     bool
	defaultValue string
	advice       string
}

func cometKeys() map[string]cometKey { return parseKeys(cometKeyTable) }

// keysFor adds the keys of CometBFT 0.39 and 0.40, and their new defaults if one of them wrote the file.
func keysFor(values cometValues) map[string]cometKey {
	keys := cometKeys()
	for name, later := range parseKeys(laterKeyTable) {
		if _, known := keys[name]; !known || values["version"] >= "0.39" && later.isDefault(values[name]) {
			keys[name] = later
		}
	}
	return keys
}

func parseKeys(table string) map[string]cometKey {
	keys := map[string]cometKey{}
	for line := range strings.Lines(table) {
		cells := strings.Split(line, "|")
		if len(cells) == 1 || strings.HasPrefix(line, "#") {
			continue
		}
		for i := range cells {
			cells[i] = strings.TrimSpace(cells[i])
		}
		treatment, protects := strings.CutSuffix(cells[1], "!")
		keys[cells[0]] = cometKey{treatment, protects, cells[2], cells[3]}
	}
	return keys
}

func (k cometKey) isDefault(value string) bool {
	duration, err := time.ParseDuration(value)
	return value == k.defaultValue || err == nil && duration.String() == k.defaultValue
}

// cometValues has the values of cometFile as text, by "section.key". As in CometBFT, the case of
// a name does not matter, and neither do quotes around a number.
type cometValues map[string]string

func readCometValues(path string) (cometValues, error) {
	raw, err := os.ReadFile(path)
	if err == nil {
		raw, err = textfile.Decode(raw)
	}
	var table map[string]any
	if err == nil {
		err = toml.Unmarshal(raw, &table)
	}
	if err != nil {
		return nil, err
	}
	values := cometValues{}
	values.add("", table)
	return values, nil
}

func (v cometValues) add(prefix string, table map[string]any) {
	for name, value := range table {
		name = prefix + strings.ToLower(name)
		switch value := value.(type) {
		case map[string]any:
			v.add(name+".", value)
		case []any:
			v[name] = strings.Trim(fmt.Sprint(value), "[]")
		default:
			v[name] = fmt.Sprint(value)
		}
	}
}
