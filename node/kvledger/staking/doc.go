// Package staking is delegated proof of stake for a kvledger application, as plain functions over
// tables: rewards, commission, unbonding, slashing, jailing, retiring and voted upgrades.
//
// List [Tables] in App.Tables, and call the methods of one [Params] value from the App's functions.
// The package then decides all weights. examples/stake is a whole chain.
//
// A validator is named by its voting key, which needs no tokens. Its owner registers it, receives the
// commission, retires or unjails it, and votes. Delegators own shares of the validator's two funds, bonded
// and unbonding. Rewards and slashing change only a fund's tokens, so nothing visits the delegators.
// Rounding costs the sender of a transaction less than one token per fund, and nobody else anything.
//
// Besides those of package bank, the events and their values are:
//
//	register                  validator, owner, commission
//	bond, unbond, withdraw    validator, delegator, tokens
//	reward, slash             validator, tokens
//	retire, jail, unjail      validator
//	vote                      validator, version, height
//	upgrade                   version, height
//
// # Concurrency
//
// The package has no state outside the Context.
//
// # Errors
//
// Every error is a kvledger.Refusal. After one from a method that acts for Context.Sender, nothing has
// changed. All methods but Jail refuse App.Rules 0 and invalid Params. No transaction can make Begin
// or Punish fail.
//
// # Limits
//
// A validator's owner and commission never change, and moving stake takes the whole unbonding time.
// While no validator is eligible, the seats stay as they are, whether or not stake backs them.
// Round-robin leaders and logs such as Raft ignore weights.
//
// The work of Begin grows with Seats and not with the number of candidates, except in the first block
// after a relaunch. Tables, events, costs and the texts of refusals determine state roots, so they
// change only under new App.Rules. Other Params need a new App.Version.
package staking
