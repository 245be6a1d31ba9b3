package harmless

import (
	"encoding/json"
	"fmt"
	"math/big"
	"time"
	"uuid"
)

type (
	ownMemo     json.RawMessage
	labelled    struct{ json.RawMessage }
	privateMemo struct{ memo json.RawMessage }
)

func (labelled) String() string { return "memo" }

func steadyMethods(n *big.Int, d time.Duration, id uuid.UUID, l labelled) string {
	var s fmt.Stringer = d
	return fmt.Sprint(n, d, id, l) + s.String()
}

func withoutTheMethodOfRaw(raw json.RawMessage) string {
	return fmt.Sprintf("%s %v %d %v %v %T", string(raw), []byte(raw), raw, ownMemo(raw), privateMemo{raw}, ownMemo(raw))
}
