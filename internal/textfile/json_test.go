package textfile

import (
	"encoding/binary"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

type sample struct {
	Name  string   `json:"name"`
	Peers []string `json:"peers"`
}

const sampleText = "{\n \"name\": \"zoë\",\n \"peers\": [\n  \"a\",\n  \"b\"\n ]\n}\n"

// savedForms returns a text as editors save it.
func savedForms(text string) (forms [][]byte) {
	for _, form := range []string{text, strings.ReplaceAll(text, "\n", "\r\n")} {
		marked := "\ufeff" + form
		little, _ := binary.Append(nil, binary.LittleEndian, utf16.Encode([]rune(marked)))
		big, _ := binary.Append(nil, binary.BigEndian, utf16.Encode([]rune(marked)))
		forms = append(forms, []byte(form), []byte(marked), little, big)
	}
	return forms
}

func TestSavedFormsReadAlike(t *testing.T) {
	for _, form := range savedForms(sampleText) {
		var got sample
		lines, err := DecodeJSON(form, &got)
		require.NoError(t, err)
		require.Equal(t, sample{"zoë", []string{"a", "b"}}, got)
		require.Equal(t, Lines{"name": 2, "peers": 3, "peers[0]": 4, "peers[1]": 5}, lines)
	}
}

func TestDecodeKeepsOtherBytes(t *testing.T) {
	for _, text := range []string{"", "a", "t\xe9st", "a\r\nb\r", "ab\x00"} {
		for _, mark := range []string{"", "\ufeff"} {
			got, err := Decode([]byte(mark + text))
			require.NoError(t, err)
			require.Equal(t, text, string(got))
		}
	}
}

func TestOtherEncodingsAreNamed(t *testing.T) {
	for _, order := range []binary.ByteOrder{binary.LittleEndian, binary.BigEndian} {
		for _, units := range []any{utf16.Encode([]rune(sampleText)), []rune(sampleText), []rune("\ufeff" + sampleText)} {
			raw, err := binary.Append(nil, order, units)
			require.NoError(t, err)
			_, err = DecodeJSON(raw, new(sample))
			require.ErrorIs(t, err, ErrEncoding, "% x", raw[:8])
		}
	}
}

func TestMistakesNameLineAndField(t *testing.T) {
	for _, c := range []struct{ right, wrong, want string }{
		{`ë",`, `ë"`, `line 3: after "name"`},
		{`"b"`, `"b",`, `line 6: after "peers"`},
		{`]`, `],`, `line 7: after "peers"`},
		{`"zoë"`, `7`, `line 2: "name": cannot unmarshal number`},
		{`peers`, `pears`, `line 3: "pears": json: unknown field`},
		{`}`, `}}`, `line 7: something follows`},
		{`{`, `[`, `line 1: want a JSON object`},
	} {
		for _, form := range savedForms(strings.Replace(sampleText, c.right, c.wrong, 1)) {
			_, err := DecodeJSON(form, new(sample))
			require.ErrorContains(t, err, c.want)
		}
	}
}
