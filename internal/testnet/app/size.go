package app

import "fmt"

const (
	initNodes = 4 // the fewest with which Tendermint survives a failure

	// snowmanNodes is the fewest validators with which Snowman survives a failure, although slowly. With its default
	// parameters a poll needs three quarters of the draws, so three of four validators rarely win enough polls in a row.
	// Parameters that suit four would raise the risk of a conflict.
	snowmanNodes = 5
)

// InitNodes returns how many validators init creates by default under the named protocol.
func (a *App) InitNodes(protocol string) int {
	switch {
	case a.Defaults.InitNodes > 0:
		return a.Defaults.InitNodes
	case a.tooFewForSnowman(protocol, initNodes):
		return snowmanNodes
	}
	return initNodes
}

// InitNodesHelp returns the end of the help text for the --nodes of init.
func (a *App) InitNodesHelp() string {
	if n := a.InitNodes("snowman"); n > a.InitNodes(a.Defaults.Consensus) {
		return fmt.Sprintf("; under snowman, the default is %d", n)
	}
	return ""
}

// SizeWarning returns the warning for a new network that is too small for the named protocol, or "".
func (a *App) SizeWarning(protocol string, validators int) string {
	if !a.tooFewForSnowman(protocol, validators) {
		return ""
	}
	return fmt.Sprintf("under snowman, one stopped validator halts a network of %d: use %d validators or more", validators, snowmanNodes)
}

// tooFewForSnowman also asks the protocol, since a program may list Snowman with parameters of its own.
func (a *App) tooFewForSnowman(protocol string, validators int) bool {
	e, err := a.Protocol(protocol, validators) // whoever creates the network reports the error
	return err == nil && e.Name == "snowman" && validators > 0 && validators < snowmanNodes && e.Tolerates(validators) == 0
}
