// Package cometkeys tests that synod-abci knows every setting of CometBFT 0.38. The adapter's own
// module cannot import that release, because it uses 0.40.
package cometkeys
