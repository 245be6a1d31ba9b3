package folder

import (
	"encoding/json"
	"os"
	"path/filepath"

	"github.com/synodkit/synod/internal/testnet/replica"
)

// endpointsFile says where a node last listened, which may differ from its configuration.
const endpointsFile = "endpoints.json"

// Endpoints is where a node listens.
type Endpoints struct {
	URL     string `json:"http"`
	Address string `json:"address"`
	Data    string `json:"data_dir,omitempty"` // absolute; empty if the node writes to this folder
}

// LastEndpoints returns where the node in dir last listened, or the zero value.
func LastEndpoints(dir string) (e Endpoints) {
	if text, err := os.ReadFile(filepath.Join(dir, endpointsFile)); err == nil {
		_ = json.Unmarshal(text, &e) // it is only a hint
	}
	return e
}

func noteEndpoints(dir string, r *replica.Replica, data string) {
	text, _ := json.Marshal(Endpoints{r.URL(), r.Address(), data})
	_ = os.WriteFile(filepath.Join(dir, endpointsFile), append(text, '\n'), 0o644) // it is only a hint
}
