// Package bank is one token for a kvledger application, as plain functions over tables.
//
// List [Tables] in App.Tables, call [Charge] in App.Charge, and use [Balance] as App.Balance. The
// functions check funds but not authority: pass Context.Sender as the payer, never a key that the
// transaction merely names. If a sender chooses a pool, derive it with [Pool.For]. The balances of all
// accounts and pools always add up to [Supply].
//
// Each movement of more than zero tokens emits one event: "transfer" with payer, payee and amount,
// or "mint" or "burn" with holder and amount. A key appears in hexadecimal, and a pool by its name.
//
// # Concurrency
//
// The package has no state outside the Context.
//
// # Errors
//
// Every error is a kvledger.Refusal, after which nothing has changed. All changes are refused under
// App.Rules 0.
//
// # Limits
//
// The supply is at most [SupplyMax]. Tables, events, costs and the texts of refusals determine state
// roots, so they change only under new App.Rules.
package bank
