package table

import (
	"bytes"
	v1 "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"os"

	"kit/stm"
)

var (
	encoder   jsontext.Encoder
	decoder   jsontext.Decoder
	encoderV1 v1.Encoder
	decoderV1 v1.Decoder
)

func jsonStreams(tx *stm.Tx) {
	json.MarshalWrite(os.Stdout, 1)        // want `\[io\]`
	json.UnmarshalRead(os.Stdin, nil)      // want `\[io\]`
	json.MarshalEncode(&encoder, 1)        // want `\[io\]`
	json.UnmarshalDecode(&decoder, nil)    // want `\[io\]`
	encoder.WriteToken(jsontext.Null)      // want `\[io\]`
	decoder.ReadValue()                    // want `\[io\]`
	decoder.SkipValue()                    // want `\[io\]`
	encoderV1.Encode(1)                    // want `\[io\]`
	decoderV1.Decode(nil)                  // want `\[io\]`
	decoderV1.Token()                      // want `\[io\]`
	json.MarshalWrite(&captured.buffer, 1) // want `\[rerun\]`
}

func streamsOfTheBody(tx *stm.Tx) {
	var own bytes.Buffer
	json.MarshalWrite(&own, 1)
	e := jsontext.NewEncoder(&own)
	json.MarshalEncode(e, 1)
	e.WriteToken(jsontext.Null)
	v1.NewDecoder(&own).Decode(nil)
}
