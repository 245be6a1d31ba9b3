package home

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/textfile"
)

// Accounts hold tokens, so a later release must derive the same key.
func TestTheKeyOfAnAttachmentNeverChanges(t *testing.T) {
	require.Equal(t, "09caa171c0421d37237a62fd074c07ad2cf27b2be4cb75e7353d4a7067d6ac0c", AttachmentKey(sign.KeyFromSeed([32]byte{1}), "oracle").Public().String())
}

func TestOptionsOfAttachmentsInAConfigFile(t *testing.T) {
	var c NodeConfig
	_, err := textfile.DecodeJSON([]byte(`{"attachments": {"a.text": "x y", "a.number": 18446744073709551615, "b.on": true}}`), &c)
	require.NoError(t, err)
	require.Equal(t, []string{"--a.number=18446744073709551615", "--a.text=", "--b.on=true"}, AttachmentOptions{"a.text": ""}.Over(c.Attachments).Flags())
	require.Equal(t, "x y", c.Attachments["a.text"])

	for _, bad := range []string{`{"a": {"text": "x"}}`, `{"a.text": null}`, `["a.text"]`} {
		_, err := textfile.DecodeJSON([]byte("{\n\"attachments\": "+bad+"}"), new(NodeConfig))
		require.ErrorContains(t, err, "line 2")
		require.ErrorContains(t, err, `"oracle.source"`)
	}
}
