package cli

import "testing"

func TestMisplacedURLShowsNoPassword(t *testing.T) {
	failsEarly(t, `was given "http://***@127.0.0.1"`, "status", "http://wallet:sesame@127.0.0.1")
}
